using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>
/// Reports the loss of a <see cref="WaitQueueKey"/> that is deleted, replaced or overtaken while its session is alive. Runs until
/// the key is lost or the monitor is disposed of. An outage does not count as a loss; the session's TTL decides that.
/// </summary>
internal sealed class KeyMonitor : IDisposable
{
    // Monitoring starts after this delay, so that a lock that is held only briefly costs no extra request.
    private static readonly TimeSpan StartDelay = TimeSpan.FromMilliseconds(250);

    private static readonly TimeSpan RetryDelayMax = TimeSpan.FromMilliseconds(500);
    private static readonly EtcdWatchOptions Changes = new() { ReportCreated = true };

    private readonly EtcdSession _session;
    private readonly WaitQueueKey _own;
    private readonly WaitQueue? _heldIn;
    private readonly CancellationTokenSource _stopped = new();
    private readonly ITimer _start;

    public KeyMonitor(EtcdSession session, WaitQueueKey own, WaitQueue? heldIn)
    {
        _session = session;
        _own = own;
        _heldIn = heldIn;
        _start = Background.CreateTimer(session.Time, static monitor => _ = ((KeyMonitor)monitor!).RunAsync(), this, StartDelay);
    }

    public void Dispose()
    {
        _start.Dispose();
        _ = _stopped.CancelAsync();
    }

    private async Task RunAsync()
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(_stopped.Token, _own.LostToken);
        try
        {
            await UntilGoneAsync(ending.Token).ConfigureAwait(false);
            _own.Lose();
        }
        catch (Exception e)
        {
            // Nothing watches the key from here on, so it cannot be trusted. A client that is disposed of reports its own losses.
            if (!ending.IsCancellationRequested && !_session.ClientEnding.IsCancellationRequested)
                _own.Lose("its key cannot be read: " + ((e as EtcdException)?.MessageWithoutKeys ?? e.Message));
        }
    }

    private async Task UntilGoneAsync(CancellationToken cancellation)
    {
        var retry = new RetryTimer(_session.Retry, _session.Time);
        while (await ReadAsync(cancellation).ConfigureAwait(false) is { } seen)
        {
            try
            {
                if (await WatchAsync(seen, cancellation).ConfigureAwait(false))
                    return;
            }
            catch (EtcdException)
            {
                // Compacted, restored or refused: only a read can tell. If watches keep failing, this amounts to polling.
                await retry.WaitAsync(RetryDelayMax, cancellation).ConfigureAwait(false);
            }
        }
    }

    // A refusal, such as a missing permission, is tolerated for one TTL, like an outage.
    private async Task<EtcdHeader?> ReadAsync(CancellationToken cancellation)
    {
        var retry = new RetryTimer(_session.Retry, _session.Time);
        long started = _session.Time.GetTimestamp();
        while (true)
        {
            try
            {
                return await ConfirmAsync(cancellation).ConfigureAwait(false);
            }
            catch (EtcdException e) when (e.IsTransient || _session.Time.GetElapsedTime(started) < _session.TimeToLive)
            {
                await retry.WaitAsync(RetryDelayMax, cancellation).ConfigureAwait(false);
            }
        }
    }

    // Also check the key's position: a restore can revive an earlier holder and leave this key unchanged, from when it was still
    // waiting.
    private async Task<EtcdHeader?> ConfirmAsync(CancellationToken cancellation)
    {
        EtcdHeader? seen = await _own.FindAsync(cancellation).ConfigureAwait(false);
        if (seen is null || _heldIn is null || await _heldIn.IsFrontAsync(_own.Revision, cancellation).ConfigureAwait(false))
            return seen;
        _own.Lose("a restore revived an earlier holder");
        return null;
    }

    /// <returns>True if the key is gone or replaced; false if it must be read again.</returns>
    private async Task<bool> WatchAsync(EtcdHeader seen, CancellationToken cancellation)
    {
        int connections = 0;
        await foreach (EtcdWatchBatch batch in _session.Client.Watch.WatchAsync(
            EtcdRange.Single(_own.Key), Changes.After(seen), cancellation).ConfigureAwait(false))
        {
            if (batch.Events.Any(change => !_own.Matches(change.KeyValue)))
                return true;
            // Read again after a reconnect: a resumed watch cannot detect a restored cluster that has the same ID and has passed the old
            // revision.
            if (batch.Kind == EtcdWatchBatchKind.Created && ++connections > 1)
                break;
        }

        return false;
    }
}
