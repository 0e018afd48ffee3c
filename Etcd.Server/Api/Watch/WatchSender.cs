using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Etcd.Server.Watch;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// Sends a stream's responses by writing gRPC messages into the response body, many at a time. While the client keeps up, this happens
/// inside <see cref="OnAvailable"/>: copying into the connection's buffers is cheaper than waking another thread. If the client falls
/// behind, sending resumes once the connection has room. An event touches little memory besides this object and Kestrel's: with a
/// thousand streams, cache misses dominate the cost.
/// </summary>
/// <param name="api">The node.</param>
/// <param name="metrics">Counts the messages.</param>
/// <param name="body">The response body; this object is its only writer.</param>
internal sealed class WatchSender(ApiContext api, WatchCallMetrics metrics, PipeWriter body) : IWatchOutput, IThreadPoolWorkItem
{
    // After this many rounds, yield so that the thread can notify other streams, however fast this one gets new events.
    private const int RoundsMax = 8;

    // The thread's reusable list of entries being sent.
    [ThreadStatic]
    private static List<WatchQueueEntry>? _idle;

    // Continuations must not run on the thread that completes this: it may hold the hub's lock.
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly WatchBacklog _backlog = api.Watches.Backlog;
    private WatchStream _stream = null!;
    private CancellationToken _cancellation;
    private SingleWorker _turn;

    /// <inheritdoc/>
    public void OnAvailable()
    {
        if (_turn.TryTake())
            Send();
    }

    /// <summary>Continues sending after a yield.</summary>
    void IThreadPoolWorkItem.Execute() => Send();

    /// <summary>Sends until cancelled. Nothing is written after this completes, but the client may not have read everything yet. Call once.</summary>
    /// <exception cref="OperationCanceledException">The sending was cancelled.</exception>
    public async Task RunAsync(WatchStream stream, CancellationToken cancellation)
    {
        _stream = stream;
        _cancellation = cancellation;
        using CancellationTokenRegistration registration = cancellation.UnsafeRegister(static sender => ((WatchSender)sender!).OnAvailable(), this);
        Send();
        await _ended.Task;
    }

    /// <summary>
    /// Sends the queued responses. The caller must be the single worker. That role is then released, or passed on to a pending flush or to
    /// the thread pool. Once the stream has ended, it is never released.
    /// </summary>
    private void Send()
    {
        List<WatchQueueEntry> taken = _idle ?? [];
        _idle = null;
        try
        {
            int rounds = 0;
            do
            {
                for (bool more = true; more;)
                {
                    _cancellation.ThrowIfCancellationRequested();
                    if (++rounds > RoundsMax)
                    {
                        _idle = taken;
                        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
                        return;
                    }

                    int pieceBytes = _backlog.UnflushedBytesMax;
                    more = _stream.TakeMany(pieceBytes, taken);
                    if (taken.Count > 0 && !TryWrite(taken, pieceBytes))
                        return;
                }
            }
            while (!_turn.TryEnd());
            _idle = taken;
        }
        catch (Exception e)
        {
            _ended.TrySetException(e);
        }
    }

    /// <summary>Writes responses and flushes.</summary>
    /// <returns>False if the flush is pending; its continuation sends the rest.</returns>
    private bool TryWrite(List<WatchQueueEntry> taken, int pieceBytes)
    {
        long began = Stopwatch.GetTimestamp();
        // Long responses are written in chunks as the client reads them, so that the connection copies at most one chunk.
        if (taken[^1].PendingBytesEach > 2 * pieceBytes)
        {
            // Only the last one can be long: TakeMany stops after it.
            _ = ContinueSendingAsync(SendLongAsync(taken, pieceBytes), taken, began);
            return false;
        }

        Write(taken, taken.Count);
        // No token here: cancelling a flush resets the stream, and the client would not learn why it ended.
        ValueTask<FlushResult> flushing = body.FlushAsync(CancellationToken.None);
        if (!flushing.IsCompletedSuccessfully)
        {
            _ = ContinueSendingAsync(flushing.AsTask().WaitAsync(_cancellation), taken, began);
            return false;
        }

        // The result is unused but must be consumed: the pipe reuses one ValueTask source for all flushes.
        _ = flushing.Result;
        Count(taken, began);
        return true;
    }

    private async Task SendLongAsync(List<WatchQueueEntry> taken, int pieceBytes)
    {
        WatchBatch last = taken[^1].ToBatch();
        _stream.Sending(last.Run);
        Write(taken, taken.Count - 1);
        WatchHeader header = Header();
        int length = last.ComputeSize(header);
        WatchFrames.WritePrefix(body, length);
        metrics.CountMessages(1, length);
        int unflushed = 0;
        foreach (ReadOnlyMemory<byte> part in last.Parts(header))
        {
            for (ReadOnlyMemory<byte> rest = part; !rest.IsEmpty;)
            {
                ReadOnlyMemory<byte> piece = rest[..Math.Min(rest.Length, pieceBytes - unflushed)];
                body.Write(piece.Span);
                unflushed += piece.Length;
                rest = rest[piece.Length..];
                if (unflushed == pieceBytes)
                {
                    await FlushAsync();
                    unflushed = 0;
                }
            }
        }

        await FlushAsync();
        _stream.Sending(null);
    }

    // See TryWrite.
    private Task<FlushResult> FlushAsync() => body.FlushAsync(CancellationToken.None).AsTask().WaitAsync(_cancellation);

    private async Task ContinueSendingAsync(Task flushing, List<WatchQueueEntry> taken, long began)
    {
        try
        {
            // Always yield; otherwise calls would nest for as long as the client is almost fast enough.
            await flushing.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            Count(taken, began);
        }
        catch (Exception e)
        {
            _ended.TrySetException(e);
            return;
        }

        _idle ??= taken;
        Send();
    }

    private void Count(List<WatchQueueEntry> sent, long began)
    {
        metrics.CountSends(sent, Stopwatch.GetElapsedTime(began));
        sent.Clear();
    }

    private WatchHeader Header() => new(api.Status.ClusterId, api.Status.MemberId.Value, api.Status.Term.Value);

    private void Write(List<WatchQueueEntry> taken, int count)
    {
        WatchHeader header = Header();
        long bytes = 0;
        int messages = 0;
        foreach (WatchQueueEntry share in CollectionsMarshal.AsSpan(taken)[..count])
        {
            bytes += WatchFrames.Write(body, share, header);
            messages += share.Count;
        }

        metrics.CountMessages(messages, bytes);
    }
}
