using Etcd.Protocol.Historypb;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Finds when holders got their locks. A handoff only deletes the predecessor's key, so the time must be looked up from that
/// delete's revision in the history. Not safe for concurrent use.
/// </summary>
internal sealed class HoldTimeFinder
{
    private const int KnownMax = 10_000;

    // The watch replays past deletes. They fail to arrive only if the store was replaced after the lock was listed.
    private static readonly TimeSpan ReplayTimeout = TimeSpan.FromSeconds(5);

    private readonly IEtcdClient _client;
    private readonly RevisionTimes _times;
    private readonly Dictionary<(EtcdKey, long), EtcdHoldTime?> _known = [];
    private bool _hasNoTimes;

    public HoldTimeFinder(IEtcdClient client)
    {
        _client = client;
        _times = new RevisionTimes(AskAsync);
    }

    public async ValueTask<EtcdHoldTime?> FindAsync(EtcdLockInfo info, EtcdLockEntry holder, CancellationToken cancellation)
    {
        if (_known.TryGetValue((holder.Key, holder.FencingRevision), out EtcdHoldTime? time))
            return time;
        try
        {
            time = await SearchAsync(info, holder, cancellation).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.IsTransient)
        {
            // Fall back to the time of the request instead of failing: operators need to see the holder most when the cluster is busy. The
            // next call searches again.
            return holder.RequestedAt is { } requested ? new EtcdHoldTime(requested, EtcdHoldTimeBound.AtMost) : null;
        }

        if (_known.Count >= KnownMax)
            _known.Clear();
        return _known[(holder.Key, holder.FencingRevision)] = time;
    }

    private async ValueTask<EtcdHoldTime?> SearchAsync(EtcdLockInfo info, EtcdLockEntry holder, CancellationToken cancellation)
    {
        long? acquired = await FindFrontAsync(info, holder, holder.FencingRevision, cancellation).ConfigureAwait(false);
        if (acquired is null && await FindOldestAsync().ConfigureAwait(false) is { } oldest && oldest.Revision > holder.FencingRevision)
        {
            acquired = await FindFrontAsync(info, holder, oldest.Revision, cancellation).ConfigureAwait(false);
            if (acquired == oldest.Revision)
                return new EtcdHoldTime(DateTimeOffset.FromUnixTimeSeconds(oldest.Time), EtcdHoldTimeBound.AtLeast);
        }

        if (acquired is { } revision && await _times.FindAsync(revision, isRough: false, cancellation).ConfigureAwait(false) is { } since)
            return new EtcdHoldTime(since, EtcdHoldTimeBound.Exact);
        if (holder.RequestedAt is { } requested)
            return new EtcdHoldTime(requested, acquired == holder.FencingRevision ? EtcdHoldTimeBound.Exact : EtcdHoldTimeBound.AtMost);
        return await FindOldestAsync().ConfigureAwait(false) is { } first && acquired <= first.Revision
            ? new EtcdHoldTime(DateTimeOffset.FromUnixTimeSeconds(first.Time), EtcdHoldTimeBound.AtLeast)
            : null;
    }

    /// <returns>The first revision from <paramref name="start"/> on at which the holder was at the front; null if the history is gone.</returns>
    private async ValueTask<long?> FindFrontAsync(EtcdLockInfo info, EtcdLockEntry holder, long start, CancellationToken cancellation)
    {
        var range = EtcdRange.Prefix(info.Name.Append(holder.IsReader ? "/write/" : "/"));
        int places = info.Places ?? 1;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            var older = new EtcdRangeOptions { Revision = start, MaxCreateRevision = holder.FencingRevision - 1, KeysOnly = true };
            EtcdRangeResult found = await _client.Kv.GetRangeAsync(range, older, cancellation).ConfigureAwait(false);
            HashSet<EtcdKey> ahead = [.. found.Items.Select(item => item.Key).Where(key => LockKey.Parse(key)?.Name == info.Name)];
            if (ahead.Count < places)
                return start;
            limit.CancelAfter(ReplayTimeout);
            var deletes = new EtcdWatchOptions { StartRevision = start + 1, NoPuts = true };
            await foreach (EtcdWatchBatch batch in _client.Watch.WatchAsync(range, deletes, limit.Token).ConfigureAwait(false))
            {
                ahead.ExceptWith(batch.Events.Select(change => change.Key));
                if (ahead.Count < places)
                    return batch.Revision;
            }
        }
        catch (Exception e) when (e is EtcdCompactedException || (e is OperationCanceledException && !cancellation.IsCancellationRequested))
        {
        }

        return null;
    }

    private async ValueTask<RevisionAtResponse?> FindOldestAsync() => await AskAsync(0).ConfigureAwait(false) is { OldestTime: > 0 } now
        ? await AskAsync(now.OldestTime).ConfigureAwait(false)
        : null;

    private async Task<RevisionAtResponse?> AskAsync(long second)
    {
        try
        {
            if (!_hasNoTimes && _client.Kv is KvClient kv)
                return await kv.AskForTimeAsync(new RevisionAtRequest { Time = second }, null, CancellationToken.None).ConfigureAwait(false);
        }
        catch (EtcdException e) when (e.Code is StatusCode.Unimplemented or StatusCode.PermissionDenied)
        {
            _hasNoTimes = true;
        }

        return null;
    }
}
