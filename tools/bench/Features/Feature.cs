using System.Diagnostics;
using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>What to time: callers that each repeat an operation.</summary>
/// <param name="Callers">The operation of each caller.</param>
/// <param name="CountMax">How often all of them together may run it, if it uses something up.</param>
internal sealed record FeatureLoad(IReadOnlyList<Func<Task>> Callers, int CountMax = int.MaxValue)
{
    /// <summary>How many operations one call counts as, such as the waiters that pass a barrier.</summary>
    public int OperationsPerCall { get; init; } = 1;

    /// <summary>Cleans up after each call, untimed. Only for a single caller.</summary>
    public Func<Task>? ResetAsync { get; init; }
}

/// <summary>One row of <c>bench features</c>.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Size">The usual size.</param>
/// <param name="Unit">What the size counts.</param>
/// <param name="PrepareAsync">Creates the keys and the callers for a size.</param>
internal sealed record Feature(string Name, int Size, string Unit, Func<FeatureScene, Task<FeatureLoad>> PrepareAsync)
{
    /// <summary>Whether etcd has no counterpart.</summary>
    public bool IsOursOnly { get; init; }

    /// <summary>Whether it does not use the cluster, so that the distance between members does not matter.</summary>
    public bool IsLocal { get; init; }

    /// <summary>Whether the product refuses more than its larger size, so that it cannot be scaled.</summary>
    public bool IsAtLimit { get; init; }

    /// <returns>The elapsed milliseconds, divided by the operations of all callers.</returns>
    public async Task<double> MeasureAsync(FeatureStage stage, int size, TimeSpan duration, CancellationToken stop)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(duration + TimeSpan.FromMinutes(10));
        await using var scene = new FeatureScene(stage, size, deadline.Token);
        // Connecting is not timed.
        await scene.Client.Kv.DeleteAsync(scene.Prefix, stop);
        FeatureLoad load = await PrepareAsync(scene);
        int started = 0;
        var running = Stopwatch.StartNew();
        await Task.WhenAll(load.Callers.Select(async operation =>
        {
            while (running.Elapsed < duration && Interlocked.Increment(ref started) <= load.CountMax)
            {
                await operation();
                if (load.ResetAsync is null)
                    continue;

                running.Stop();
                await load.ResetAsync();
                running.Start();
            }
        }));
        return running.Elapsed.TotalMilliseconds / Math.Min(started, load.CountMax) / load.OperationsPerCall;
    }
}
