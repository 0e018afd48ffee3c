using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>What to time: callers that each repeat an operation.</summary>
/// <param name="Callers">The operation of each caller.</param>
/// <param name="CountMax">How often all of them together may run it, if it uses something up.</param>
internal sealed record FeatureLoad(IReadOnlyList<Func<Task>> Callers, int CountMax = int.MaxValue);

/// <summary>One row of <c>bench features</c>.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Size">The usual size.</param>
/// <param name="Unit">What the size counts.</param>
/// <param name="PrepareAsync">Creates the keys and the callers for a size.</param>
internal sealed record Feature(string Name, int Size, string Unit, Func<FeatureScene, Task<FeatureLoad>> PrepareAsync)
{
    /// <returns>The elapsed milliseconds, divided by the operations of all callers.</returns>
    public async Task<double> MeasureAsync(RunningServer server, int size, TimeSpan duration, CancellationToken stop)
    {
        await using var scene = new FeatureScene([.. server.Members.Select(static member => $"http://127.0.0.1:{member.Port}")], size, stop);
        // Connecting is not timed.
        await scene.Client.Kv.DeleteAsync(scene.Prefix, stop);
        FeatureLoad load = await PrepareAsync(scene);
        int started = 0;
        var running = Stopwatch.StartNew();
        await Task.WhenAll(load.Callers.Select(async operation =>
        {
            while (running.Elapsed < duration && Interlocked.Increment(ref started) <= load.CountMax)
                await operation();
        }));
        return running.Elapsed.TotalMilliseconds / Math.Min(started, load.CountMax);
    }
}
