using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>Finds the keys of a range that differ between two revisions, and decides what to do with them. Holds a page of each revision.</summary>
internal sealed class RollbackComparison(IEtcdClient client, EtcdRange range, EtcdRollbackOptions options)
{
    private readonly RollbackReader _reader = new(client, range, options);
    private readonly Dictionary<EtcdLeaseId, bool> _leases = [];
    private readonly Dictionary<SchedulePrefix, bool> _schedules = [];

    /// <summary>The prefixes of the schedules whose differences were left out.</summary>
    public IEnumerable<EtcdKey> KeptSchedules => _schedules.Where(static found => found.Value).Select(static found => found.Key.Prefix);

    /// <summary>The newest revision.</summary>
    public async ValueTask<long> FindNowAsync(CancellationToken cancellation)
    {
        var count = new EtcdRangeOptions { CountOnly = true, Timeout = options.Timeout, RequireLeader = options.RequireLeader };
        return (await client.Kv.GetRangeAsync(range, count, cancellation).ConfigureAwait(false)).Header.Revision;
    }

    /// <summary>Lists the differences in the order of the keys.</summary>
    public IAsyncEnumerable<EtcdRollbackChange> CompareAsync(long then, long now, CancellationToken cancellation) =>
        options.FromRevision is { } from && from != now ? MergeAsync(from, then, now, cancellation) : FindAllAsync(then, now, cancellation);

    /// <summary>A three-way merge: writes only what differs between <paramref name="from"/> and the target, and has not changed again.</summary>
    private async IAsyncEnumerable<EtcdRollbackChange> MergeAsync(
        long from, long then, long now, [EnumeratorCancellation] CancellationToken cancellation)
    {
        IAsyncEnumerator<EtcdKeyValue> basis = _reader.ReadAsync(from, cancellation).GetAsyncEnumerator(cancellation);
        await using ConfiguredAsyncDisposable basisEnd = basis.ConfigureAwait(false);
        EtcdKeyValue? next;
        try
        {
            next = await NextAsync(basis).ConfigureAwait(false);
        }
        catch (EtcdCompactedException e)
        {
            string message = $"Revision {from}, from which the rollback starts, has been compacted, so later writes cannot be told apart.";
            throw new EtcdCompactedException(new Failure { Message = message, Code = e.Code, ErrorId = e.ErrorId });
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.FutureRevision)
        {
            string message = $"The rollback cannot start from revision {from}, because the newest is {now}.";
            throw new EtcdException(new Failure { Message = message, Code = StatusCode.FailedPrecondition, ErrorId = e.ErrorId });
        }

        await foreach (EtcdRollbackChange change in FindAllAsync(then, now, cancellation).ConfigureAwait(false))
        {
            while (next is not null && next.Key < change.Key)
                next = await NextAsync(basis).ConfigureAwait(false);

            EtcdKeyValue? expected = next?.Key == change.Key ? next : null;
            bool isSkipped = change.Action is EtcdRollbackAction.LeaveOut or EtcdRollbackAction.KeepLeased;
            // A key may have been restored without its lease.
            bool isAsExpected =
                change.Now?.Value == expected?.Value && (change.Now is { Lease.IsNone: true } || change.Now?.Lease == expected?.Lease);
            bool isWanted = (change.Then?.Value, change.Then?.Lease) != (expected?.Value, expected?.Lease);
            if (isSkipped || isWanted)
                yield return isSkipped || isAsExpected ? change : change with { Action = EtcdRollbackAction.Keep };
        }
    }

    private async IAsyncEnumerable<EtcdRollbackChange> FindAllAsync(long then, long now, [EnumeratorCancellation] CancellationToken cancellation)
    {
        IAsyncEnumerator<EtcdKeyValue> old = _reader.ReadAsync(then, cancellation).GetAsyncEnumerator(cancellation);
        await using ConfiguredAsyncDisposable oldEnd = old.ConfigureAwait(false);
        IAsyncEnumerator<EtcdKeyValue> current = _reader.ReadAsync(now, cancellation).GetAsyncEnumerator(cancellation);
        await using ConfiguredAsyncDisposable currentEnd = current.ConfigureAwait(false);
        EtcdKeyValue? was = await NextAsync(old).ConfigureAwait(false);
        EtcdKeyValue? present = await NextAsync(current).ConfigureAwait(false);
        while (was is not null || present is not null)
        {
            int order = was is null ? 1 : present is null ? -1 : was.Key.CompareTo(present.Key);
            EtcdKeyValue? left = order <= 0 ? was : null;
            EtcdKeyValue? right = order >= 0 ? present : null;
            if (left?.ModRevision != right?.ModRevision && await DecideAsync(left, right, cancellation).ConfigureAwait(false) is { } change
                && !await KeepsForScheduleAsync(change.Key, now, cancellation).ConfigureAwait(false))
            {
                yield return change;
            }

            if (order <= 0)
                was = await NextAsync(old).ConfigureAwait(false);
            if (order >= 0)
                present = await NextAsync(current).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Decides a change again, because its lease may have ended since. Returns null if nothing needs to be done anymore.
    /// </summary>
    public ValueTask<EtcdRollbackChange?> DecideAgainAsync(EtcdRollbackChange change, CancellationToken cancellation)
    {
        if (change.Then is { } then)
            _leases.Remove(then.Lease);
        return DecideAsync(change.Then, change.Now, cancellation);
    }

    /// <summary>
    /// The lease that a restored key gets. If the lease has ended since the change was found, the write is rejected, and the change
    /// must be decided again.
    /// </summary>
    public EtcdLeaseId LeaseOf(EtcdKeyValue then) =>
        options.EndedLeases == EtcdEndedLeasePolicy.RestoreWithoutLease && !_leases.GetValueOrDefault(then.Lease) ? EtcdLeaseId.None : then.Lease;

    /// <summary>
    /// Whether a key must stay because of its lease. This cannot race with locks: each write is conditional on the mod revision that was
    /// compared, and attaching a lease changes that.
    /// </summary>
    public bool KeepsForLease(EtcdKeyValue? now) => options.KeepLeases && now is { Lease.IsNone: false };

    /// <summary>Whether a key is already in the state that a change would produce.</summary>
    public bool IsDone(EtcdRollbackChange change, EtcdKeyValue? now) => change.Action == EtcdRollbackAction.Delete
        ? now is null
        : now is not null && now.Lease == LeaseOf(change.Then!) && now.Value == change.Then!.Value;

    private static async ValueTask<EtcdKeyValue?> NextAsync(IAsyncEnumerator<EtcdKeyValue> items) =>
        await items.MoveNextAsync().ConfigureAwait(false) ? items.Current : null;

    private async ValueTask<EtcdRollbackChange?> DecideAsync(EtcdKeyValue? then, EtcdKeyValue? now, CancellationToken cancellation)
    {
        EtcdKey key = (then ?? now)!.Key;
        if (options.Exclude.Any(excluded => excluded.Contains(key)))
            return null;

        if (KeepsForLease(now))
            return then?.Lease == now!.Lease && then.Value == now.Value ? null : new EtcdRollbackChange(EtcdRollbackAction.KeepLeased, then, now);

        if (then is null)
            return new EtcdRollbackChange(EtcdRollbackAction.Delete, null, now);

        var restore = new EtcdRollbackChange(EtcdRollbackAction.Restore, then, now);
        return then.Lease.IsNone || await RevivesAsync(then.Lease, cancellation).ConfigureAwait(false)
            ? IsDone(restore, now) ? null : restore
            : restore with { Action = EtcdRollbackAction.LeaveOut };
    }

    // A schedule records what has happened outside of etcd. Rolled back, it would lose its pause and run its job again.
    private async ValueTask<bool> KeepsForScheduleAsync(EtcdKey key, long now, CancellationToken cancellation)
    {
        foreach (SchedulePrefix folder in SchedulePrefix.Of(key).Where(folder => range.Contains(folder.State) && !IsWithin(folder.Root)))
        {
            if (!_schedules.TryGetValue(folder, out bool exists))
            {
                var read = new EtcdGetOptions { Revision = now, Timeout = options.Timeout, RequireLeader = options.RequireLeader };
                EtcdKeyValue? state = await client.Kv.GetAsync(folder.State, read, cancellation).ConfigureAwait(false);
                _schedules[folder] = exists = WorkJson.Read(state, WorkJson.Default.ScheduleState) is not null;
            }

            if (exists)
                return true;
        }

        return false;
    }

    private bool IsWithin(EtcdKey prefix) => range.Start.StartsWith(prefix) && !range.Contains(EtcdRange.Prefix(prefix).End);

    private async ValueTask<bool> RevivesAsync(EtcdLeaseId lease, CancellationToken cancellation)
    {
        bool ifAlive = !options.KeepLeases;
        bool ifEnded = options.EndedLeases == EtcdEndedLeasePolicy.RestoreWithoutLease;
        return (ifAlive || ifEnded) && (await IsAliveAsync(lease, cancellation).ConfigureAwait(false) ? ifAlive : ifEnded);
    }

    private async ValueTask<bool> IsAliveAsync(EtcdLeaseId lease, CancellationToken cancellation)
    {
        if (!_leases.TryGetValue(lease, out bool isAlive))
            _leases[lease] = isAlive = await client.Leases.TimeToLiveAsync(lease, false, options, cancellation).ConfigureAwait(false) is not null;
        return isAlive;
    }
}
