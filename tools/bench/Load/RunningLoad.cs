using System.Collections.Concurrent;
using System.Diagnostics;
using Grpc.Core;

namespace Etcd.Bench.Load;

/// <summary>Keeps clients busy, and records their requests. Read the records after <see cref="RunAsync"/> has ended.</summary>
internal sealed class RunningLoad(LoadOptions options, LoadClient[] clients)
{
    // How quickly an open loop notices that it was stopped.
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(20);

    private readonly Lock _records = new();
    private long _started;
    private volatile bool _measuring;
    private volatile bool _stopped;

    public LatencyHistogram Latency { get; } = new();

    /// <summary>All failures, also those outside the measured time.</summary>
    public ErrorTally Errors { get; } = new();

    /// <summary>Runs until it is stopped, has made its number of calls, or loses a connection. Then it waits for the responses.</summary>
    public Task RunAsync() => options.Rate > 0
        ? Task.Factory.StartNew(RunOpenLoop, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)
        : Task.Run(() => Task.WhenAll(clients.Select(RunClosedLoopAsync)));

    public void StartMeasuring() => _measuring = true;

    public void Stop()
    {
        _measuring = false;
        _stopped = true;
    }

    private async Task RunClosedLoopAsync(LoadClient client)
    {
        while (TryStart(out long sequence))
            await RequestAsync(client, sequence, Stopwatch.GetTimestamp());
    }

    private void RunOpenLoop()
    {
        // A stack, so that a light load uses only as many clients as it needs.
        using var idle = new BlockingCollection<int>(new ConcurrentStack<int>(Enumerable.Range(0, clients.Length)));
        Task[] requests = [.. clients.Select(_ => Task.CompletedTask)];
        var arrivals = new ArrivalSchedule(options.Rate);
        arrivals.Start(Stopwatch.GetTimestamp());
        while (!_stopped)
        {
            if (!arrivals.WaitUntilDue(WaitMax) || !idle.TryTake(out int client, WaitMax))
                continue;
            if (!TryStart(out long sequence))
                break;
            // If all clients were busy when the request was due, the wait counts towards its latency.
            requests[client] = SendAsync(client, sequence, arrivals.Take());
        }

        Task.WaitAll(requests);

        async Task SendAsync(int index, long number, long due)
        {
            await RequestAsync(clients[index], number, due);
            idle.Add(index);
        }
    }

    private bool TryStart(out long sequence)
    {
        sequence = Interlocked.Increment(ref _started) - 1;
        return !_stopped && (options.CallsMax == 0 || sequence < options.CallsMax);
    }

    private async Task RequestAsync(LoadClient client, long sequence, long due)
    {
        try
        {
            await client.RequestAsync(sequence);
            if (!_measuring)
                return;
            TimeSpan latency = Stopwatch.GetElapsedTime(due);
            lock (_records)
                Latency.Record((long)latency.TotalNanoseconds);
        }
        catch (RpcException exception)
        {
            lock (_records)
                Errors.Add(ErrorTally.Describe(exception));
            // Only a failure of the transport has a local cause. Without a server, the remaining calls would fail in a busy loop.
            if (exception.Status is { StatusCode: StatusCode.Unavailable, DebugException: not null })
                _stopped = true;
        }
    }
}
