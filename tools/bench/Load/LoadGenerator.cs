using System.Diagnostics;

namespace Etcd.Bench.Load;

/// <summary>Runs one load and measures it after the ramp.</summary>
internal static class LoadGenerator
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan DrainDeadline = TimeSpan.FromSeconds(10);

    /// <exception cref="LoadFailedException">The load did not start, or no call succeeded.</exception>
    public static LoadResult Run(LoadOptions options, IReadOnlyList<int> serverProcesses, CancellationToken cancellationToken)
    {
        using var abort = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var connections = new LoadConnections(options);
        var load = new RunningLoad(options, connections.OpenAsync(abort.Token).GetAwaiter().GetResult());
        Task? running = null;
        CpuSample before, after;
        try
        {
            // A number of calls has no ramp: all of them are measured.
            if (options.CallsMax == 0)
            {
                running = load.RunAsync();
                running.Wait(options.Ramp, cancellationToken);
            }

            before = CpuSample.Take(serverProcesses);
            load.StartMeasuring();
            running ??= load.RunAsync();
            WaitForEnd(options, running, cancellationToken);
            after = CpuSample.Take(serverProcesses);
        }
        finally
        {
            load.Stop();
            abort.CancelAfter(DrainDeadline);
            running?.GetAwaiter().GetResult();
        }

        cancellationToken.ThrowIfCancellationRequested();
        if (load.Latency.Count == 0 && !options.MayStall)
            throw new LoadFailedException(Describe(load.Errors));
        return new LoadResult
        {
            Elapsed = Stopwatch.GetElapsedTime(before.Timestamp, after.Timestamp),
            Latency = load.Latency,
            Errors = load.Errors,
            GeneratorCpu = after.Own - before.Own,
            ServerCpu = after.Server - before.Server,
            OtherCpuShare = after.OtherShareSince(before),
        };
    }

    private static void WaitForEnd(LoadOptions options, Task running, CancellationToken cancellationToken)
    {
        running.Wait(options.CallsMax > 0 ? Timeout.InfiniteTimeSpan : options.Duration, cancellationToken);
        while (!running.IsCompleted && options.GoesOn?.Invoke() == true)
            running.Wait(PollInterval, cancellationToken);
    }

    private static string Describe(ErrorTally errors) =>
        errors.Total == 0 ? "no call ended" : string.Join("; ", errors.MostFrequent.Take(3).Select(e => $"{e.Key} ({e.Value}x)"));
}
