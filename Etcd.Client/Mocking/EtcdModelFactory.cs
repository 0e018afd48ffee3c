using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>
/// Creates the results and exceptions that mocks of the client's interfaces return or throw, without a cluster. Types that are
/// not covered here have public constructors.
/// </summary>
/// <example>
/// <code>
/// using var lost = new CancellationTokenSource();
/// EtcdLock fake = EtcdModelFactory.Lock("locks/report", lostToken: lost.Token);   // return it from a mock of IEtcdLocks
/// await lost.CancelAsync();                                                       // fake.LostToken fires
/// </code>
/// </example>
public static partial class EtcdModelFactory
{
    /// <summary>Creates the result of a range read.</summary>
    /// <param name="items">The keys.</param>
    /// <param name="revision">The store's revision.</param>
    /// <param name="more">Whether a limit left out keys.</param>
    /// <param name="count">The number of keys in the range; null for the number of items.</param>
    public static EtcdRangeResult RangeResult(IEnumerable<EtcdKeyValue> items, long revision = 1, bool more = false, long? count = null)
    {
        EtcdKeyValue[] all = [.. Argument.Required(items)];
        return new(HeaderAt(revision), all, more, count ?? all.Length);
    }

    /// <summary>Creates a page of a listing. <see cref="EtcdKvExtensions.ListAsync"/> reads these from a mock.</summary>
    /// <param name="items">The keys.</param>
    /// <param name="revision">The revision of the listing.</param>
    /// <param name="isLast">Whether it is the last page.</param>
    /// <param name="clusterId">The cluster's id.</param>
    public static EtcdPage Page(IEnumerable<EtcdKeyValue> items, long revision = 1, bool isLast = true, ulong clusterId = 0) =>
        new(clusterId, revision, [.. Argument.Required(items)], isLast);

    /// <summary>Creates the result of a transaction. The last two arguments are needed only for <see cref="EtcdTxnResult.ResultOf{TResult}"/>.</summary>
    /// <param name="succeeded">Whether the conditions held.</param>
    /// <param name="revision">The transaction's revision.</param>
    /// <param name="transaction">The transaction that the mock received.</param>
    /// <param name="results">The result of each operation in the branch that ran, in order, such as an <see cref="EtcdPutResult"/> for a put.</param>
    /// <exception cref="ArgumentNullException">There are results, but no transaction.</exception>
    public static EtcdTxnResult TxnResult(bool succeeded, long revision = 1, EtcdTxn? transaction = null, IEnumerable<object>? results = null)
    {
        if (results is not null)
            ArgumentNullException.ThrowIfNull(transaction);
        var message = new TxnResponse { Succeeded = succeeded, Header = new ResponseHeader { Revision = revision } };
        return new((transaction ?? new EtcdTxn()).ToPlan(default), message, 0) { Supplied = results?.ToArray() ?? [] };
    }

    /// <summary>Creates a batch of a watch.</summary>
    /// <param name="events">The changes.</param>
    /// <param name="revision">Their revision.</param>
    /// <param name="kind">The kind of the batch.</param>
    /// <param name="startsSnapshot">Whether it starts a snapshot.</param>
    /// <param name="endsSnapshot">Whether it completes a snapshot.</param>
    public static EtcdWatchBatch WatchBatch(
        IEnumerable<EtcdWatchEvent> events,
        long revision = 1,
        EtcdWatchBatchKind kind = EtcdWatchBatchKind.Events,
        bool startsSnapshot = false,
        bool endsSnapshot = false) =>
        new(kind, revision, [.. Argument.Required(events)]) { StartsSnapshot = startsSnapshot, EndsSnapshot = endsSnapshot };

    /// <summary>Creates the result of a restore.</summary>
    /// <param name="revision">The first revision of the restored state.</param>
    /// <param name="replacedRevision">The last revision of the replaced state.</param>
    /// <param name="kept">The cluster's leased keys that were kept.</param>
    /// <param name="omitted">The snapshot's leased keys that were omitted.</param>
    /// <param name="keptSchedules">The prefixes of the schedules that were kept.</param>
    /// <param name="warnings">The warnings for the operator.</param>
    public static EtcdRestoreResult RestoreResult(
        long revision,
        long replacedRevision,
        EtcdLeasedKeys? kept = null,
        EtcdLeasedKeys? omitted = null,
        IEnumerable<EtcdKey>? keptSchedules = null,
        IEnumerable<string>? warnings = null)
    {
        return new(HeaderAt(revision), replacedRevision)
        {
            Kept = kept ?? EtcdLeasedKeys.None,
            Omitted = omitted ?? EtcdLeasedKeys.None,
            KeptSchedules = keptSchedules?.ToArray() ?? [],
            Warnings = warnings?.ToArray() ?? [],
        };
    }

    /// <summary>Creates a restore's summary of leased keys.</summary>
    /// <param name="leaseCount">The number of leases.</param>
    /// <param name="keyCount">The number of keys.</param>
    /// <param name="firstKeys">The first of the keys.</param>
    public static EtcdLeasedKeys LeasedKeys(long leaseCount, long keyCount, IEnumerable<EtcdKey>? firstKeys = null) =>
        new(leaseCount, keyCount, firstKeys?.ToArray() ?? []);

    /// <summary>Creates the result of a rollback.</summary>
    /// <param name="revision">The revision whose keys were restored.</param>
    /// <param name="revisionBefore">The newest revision before the rollback.</param>
    /// <param name="changes">What happened to each key.</param>
    /// <param name="keptSchedules">The prefixes of the schedules that were kept.</param>
    public static EtcdRollbackResult RollbackResult(
        long revision, long revisionBefore, IEnumerable<EtcdRollbackChange>? changes = null, IEnumerable<EtcdKey>? keptSchedules = null)
    {
        var result = new EtcdRollbackResult(revision, revisionBefore) { KeptSchedules = keptSchedules?.ToArray() ?? [] };
        foreach (EtcdRollbackChange change in changes ?? [])
            result.Add(change, countOnly: false);
        return result;
    }

    private static EtcdHeader HeaderAt(long revision) => new(0, 0, revision, 0);
}
