using System.Diagnostics;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Keeps the position recent between the writes of a client that is far from its endpoint, so that the next write need not wait for one. An old
/// position is no substitute: if an attempt with it gets no response, no member may remember enough to tell whether it was applied. Safe for
/// concurrent use.
/// </summary>
internal sealed class PositionRefresher(RecentPosition recent, TimeProvider time)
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
            // Half to three quarters of a position's life: the rest is for the response, and clients that wrote together drift apart.
            TimeSpan dueAge = RecentPosition.AgeMax * (0.5 + (time.Random.NextDouble() / 4));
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

    // A failure changes nothing: the next write asks for itself, and decides what its answer means.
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
