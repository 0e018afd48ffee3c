using System.Diagnostics;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Keeps the log position recent between the writes of a client that is far from its endpoint, so that the next write need not
/// wait for a position. An old position is not enough: if an attempt with it gets no response, the members may no longer
/// remember whether the write was applied. Safe for concurrent use.
/// </summary>
internal sealed class PositionRefresher(RecentLogPosition recent, TimeProvider time)
{
    private static readonly TimeSpan IdleMax = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private (Endpoint Endpoint, Metadata? Headers, long At) _lastWrite;
    private bool _isRunning;

    public void OnWritten(Endpoint endpoint, Metadata? headers)
    {
        if (endpoint.RetryableWrites.IsQueryCheap)
            return;
        lock (_gate)
        {
            _lastWrite = (endpoint, headers, time.GetTimestamp());
            if (!_isRunning)
                _ = Background.Run(RunAsync);
            _isRunning = true;
        }
    }

    private async Task RunAsync()
    {
        bool hasFailed = false;
        while (true)
        {
            // Refresh after half to three quarters of the maximum age. The rest leaves time for the response, and the jitter spreads out
            // clients that wrote at the same time.
            TimeSpan dueAge = RecentLogPosition.AgeMax * (0.5 + (time.Random.NextDouble() / 4));
            while (!hasFailed && dueAge - recent.Age is { TotalMilliseconds: >= 1 } left)
                await Task.Delay(left, time).ConfigureAwait(false);

            (Endpoint Endpoint, Metadata? Headers, long At) last;
            lock (_gate)
            {
                last = _lastWrite;
                _isRunning = !hasFailed && !last.Endpoint.RetryableWrites.IsQueryCheap && time.GetElapsedTime(last.At) < IdleMax;
                if (!_isRunning)
                    return;
            }

            hasFailed = !await TryRefreshAsync(last.Endpoint, last.Headers).ConfigureAwait(false);
        }
    }

    // A failure is ignored: the next write queries the position itself, and interprets the result.
    private async Task<bool> TryRefreshAsync(Endpoint endpoint, Metadata? headers)
    {
        if (!endpoint.TryEnter())
            return false;
        try
        {
            using var root = new Activity(UntracedProbes.Root);
            root.Start();
            long started = time.GetTimestamp();
            PositionResponse response = await endpoint.RetryableWrites.SendAsync(headers, QueryTimeout).ConfigureAwait(false);
            // A write may have brought a newer one meanwhile.
            if (recent.Age > time.GetElapsedTime(started))
                recent.Set(response.Position);
            return response is { Unsupported: false, Position: not null };
        }
        catch (Exception)
        {
            return false;
        }
        finally
        {
            endpoint.Leave();
        }
    }
}
