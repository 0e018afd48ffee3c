namespace Etcd.Client;

/// <summary>
/// A barrier for a fixed number of participants: all enter once the last one has arrived, and all leave once the last one is done. Compatible with
/// the DoubleBarrier recipe of etcd's Go client on the same key. Each participant needs its own object; not safe for concurrent use.
/// </summary>
/// <remarks>
/// A participant's key is <c>key/waiters/</c> followed by a unique name. <c>key/ready</c> exists once all have arrived. A participant that loses its
/// session counts as gone.
/// </remarks>
/// <example>
/// <code>
/// var barrier = new EtcdDoubleBarrier(session, "benchmark", participants: 3);
/// await barrier.EnterAsync();
/// await MeasureAsync();
/// await barrier.LeaveAsync();
/// </code>
/// </example>
public sealed class EtcdDoubleBarrier
{
    private readonly EtcdSession _session;
    private readonly IEtcdClient _client;
    private readonly EtcdKey _folder;
    private readonly EtcdKey _ready;
    private readonly EtcdRange _waiters;
    private readonly int _participants;
    private WaitQueueKey? _own;

    // Participants that arrive after this revision wait for the barrier's next round.
    private long _readyRevision;

    /// <summary>Creates one participant. Sends no request.</summary>
    /// <param name="session">The participant's session. When it ends, the participant counts as gone.</param>
    /// <param name="key">The barrier's key, in the namespace of the session's client.</param>
    /// <param name="participants">How many participants enter together. All must pass the same number.</param>
    public EtcdDoubleBarrier(EtcdSession session, EtcdKey key, int participants)
    {
        ArgumentNullException.ThrowIfNull(session);
        ArgumentOutOfRangeException.ThrowIfLessThan(participants, 1);
        _session = session;
        _client = session.Client;
        _folder = key.Append("/waiters");
        _ready = key.Append("/ready");
        _waiters = EtcdRange.Prefix(key.Append("/waiters/"));
        _participants = participants;
    }

    /// <summary>
    /// Fires when this participant's key or session is lost, so that the others no longer wait for it. Each entry has its own token.
    /// </summary>
    /// <exception cref="InvalidOperationException">This participant has not entered.</exception>
    public CancellationToken LostToken => Own.LostToken;

    private WaitQueueKey Own => _own ?? throw new InvalidOperationException("This participant has not entered.");

    /// <summary>Waits until all participants have arrived.</summary>
    /// <exception cref="InvalidOperationException">This participant has already entered, or the barrier is full.</exception>
    /// <exception cref="EtcdSessionLostException">The session or this participant's key was lost.</exception>
    public async ValueTask EnterAsync(CancellationToken cancellationToken = default)
    {
        if (_own is not null)
            throw new InvalidOperationException("This participant has already entered.");
        await SessionCalls.RunAsync(_session, EnterCoreAsync, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Waits until all participants are leaving or gone.</summary>
    /// <exception cref="InvalidOperationException">This participant has not entered.</exception>
    /// <exception cref="EtcdSessionLostException">The session or this participant's key was lost.</exception>
    public async ValueTask LeaveAsync(CancellationToken cancellationToken = default)
    {
        WaitQueueKey own = Own;
        try
        {
            await SessionCalls.RunAsync(_session, LeaveCoreAsync, cancellationToken).ConfigureAwait(false);
        }
        catch (EtcdSessionLostException)
        {
            _own = null;
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async ValueTask<object?> EnterCoreAsync(CancellationToken cancellation)
    {
        EtcdKey key = UniqueKeys.Below(_folder, _session.Time);
        var own = new WaitQueueKey(_session, key, null);
        try
        {
            var oldest = new EtcdRangeOptions
            {
                SortBy = EtcdSortBy.CreateRevision,
                Order = EtcdSortOrder.Ascending,
                Limit = _participants,
                KeysOnly = true,
            };
            CreateKeyResult look = await own.CreateAsync(EtcdCompare.NotExists(key), default, EtcdOp.Get(_waiters, oldest), cancellation).ConfigureAwait(false);
            int older = look.Others.Items.Count(item => item.CreateRevision < own.Revision);
            if (older >= _participants)
                throw new InvalidOperationException($"The barrier already has its {_participants} participants.");
            if (older == _participants - 1)
                _readyRevision = (await _client.Kv.PutAsync(_ready, default, null, cancellation).ConfigureAwait(false)).Revision;
            else
                await own.WaitAsync(WaitForOthersAsync, cancellation).ConfigureAwait(false);
        }
        catch
        {
            await own.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        own.Monitor();
        _own = own;
        return this;

        async ValueTask WaitForOthersAsync(CancellationToken token) =>
            _readyRevision = await UntilReadyAsync(own.Revision, token).ConfigureAwait(false);
    }

    // A ready key older than this participant belongs to an earlier round.
    private async ValueTask<long> UntilReadyAsync(long entered, CancellationToken cancellation)
    {
        long seen = entered;
        while (true)
        {
            try
            {
                var options = new EtcdWatchOptions { StartRevision = seen + 1, NoDeletes = true };
                await foreach (EtcdWatchBatch batch in _client.Watch.WatchAsync(EtcdRange.Single(_ready), options, cancellation).ConfigureAwait(false))
                {
                    if (batch.Events.Count != 0)
                        return batch.Events[0].KeyValue.ModRevision;
                }
            }
            catch (EtcdException e) when (WatchEnumeration.IsHistoryLost(e))
            {
                EtcdRangeResult ready = await _client.Kv.GetRangeAsync(EtcdRange.Single(_ready), null, cancellation).ConfigureAwait(false);
                if (ready.Items.SingleOrDefault() is { } said && said.ModRevision > entered)
                    return said.ModRevision;
                seen = ready.Header.Revision;
            }
        }
    }

    // The first participant keeps its key until the others are gone; they delete theirs and wait for the first one's.
    private async ValueTask<object?> LeaveCoreAsync(CancellationToken cancellation)
    {
        WaitQueueKey own = Own;
        var together = new EtcdRangeOptions { MaxCreateRevision = _readyRevision };
        while (true)
        {
            EtcdRangeResult inside = await _client.Kv.GetRangeAsync(_waiters, together, cancellation).ConfigureAwait(false);
            if (!own.IsReleased && !inside.Items.Any(own.Matches))
                throw own.Lose();
            EtcdKeyValue? first = inside.Items.MinBy(item => item.CreateRevision);
            if (first is null)
                break;
            if (first.Key != own.Key)
            {
                await own.DisposeAsync().ConfigureAwait(false);
                await WaitQueue.UntilDeletedAsync(_client, first.Key, inside.Header, cancellation).ConfigureAwait(false);
            }
            else if (inside.Items.Count == 1)
            {
                await _client.Kv.DeleteAsync(_ready, cancellation).ConfigureAwait(false);
                await own.DisposeAsync().ConfigureAwait(false);
                break;
            }
            else
            {
                EtcdKeyValue last = inside.Items.MaxBy(item => item.CreateRevision)!;
                await own.WaitAsync(
                    async token => await WaitQueue.UntilDeletedAsync(_client, last.Key, inside.Header, token).ConfigureAwait(false),
                    cancellation).ConfigureAwait(false);
            }
        }

        _own = null;
        return this;
    }
}
