namespace Etcd.Client;

/// <summary>Options for <see cref="EtcdRollbackExtensions.RollbackAsync"/>. A timeout is that of each call.</summary>
public sealed record EtcdRollbackOptions : EtcdCallOptions
{
    /// <summary>What to do with keys whose lease has ended since. By default they are left as they are.</summary>
    public EtcdEndedLeasePolicy EndedLeases { get; init; }

    /// <summary>
    /// Whether to leave alone every key that has a lease now or had one then, so that no lock changes hands and no released one is revived.
    /// <see cref="EtcdRollbackResult.Leased"/> and <see cref="EtcdRollbackResult.LeftOut"/> report those that differ. The one exception is
    /// <see cref="EtcdEndedLeasePolicy.RestoreWithoutLease"/>, which still applies to keys that have no lease now. False by default.
    /// </summary>
    public bool KeepLeases { get; init; }

    /// <summary>Keys to neither change nor report, such as those that are rewritten all the time. The client's namespace applies.</summary>
    public IReadOnlyList<EtcdRange> Exclude { get; init; } = [];

    /// <summary>
    /// Called once, before the first write, with the result that the rollback then fills in. Its revisions tell how to finish or undo a rollback
    /// that is cancelled or killed. Not called if there is nothing to write.
    /// </summary>
    public Action<EtcdRollbackResult>? BeforeFirstWrite { get; init; }

    /// <summary>Is told of each key right after it was written or kept, in the order of the keys. Called one at a time.</summary>
    public IProgress<EtcdRollbackChange>? Progress { get; init; }

    /// <summary>
    /// Whether to leave <see cref="EtcdRollbackResult.Restored"/> and <see cref="EtcdRollbackResult.Deleted"/> empty and only count, so that a rollback
    /// of very many keys needs little memory. False by default.
    /// </summary>
    public bool CountOnly { get; init; }

    /// <summary>The maximum number of keys to read per request. The default is 1000.</summary>
    public int PageSize { get; init; } = 1000;
}

/// <summary>What a rollback does with keys whose lease has ended since.</summary>
public enum EtcdEndedLeasePolicy
{
    /// <summary>Leave them as they are, which usually means deleted: whoever held the lease is gone.</summary>
    LeaveOut,

    /// <summary>Restore them without a lease, so that they stay until somebody deletes them.</summary>
    RestoreWithoutLease,
}
