namespace Etcd.Client;

/// <summary>Options for <see cref="EtcdRollbackExtensions.RollbackAsync"/>. The timeout applies to each request.</summary>
public sealed record EtcdRollbackOptions : EtcdCallOptions
{
    /// <summary>What to do with keys whose earlier lease has ended. By default they are left unchanged.</summary>
    public EtcdEndedLeasePolicy EndedLeases { get; init; }

    /// <summary>
    /// Whether to leave every key unchanged that has a lease now or had one at the target, so that no lock changes hands and no
    /// released lock is revived. <see cref="EtcdRollbackResult.Leased"/> and <see cref="EtcdRollbackResult.LeftOut"/> report such
    /// keys if they differ. The one exception is <see cref="EtcdEndedLeasePolicy.RestoreWithoutLease"/>, which still applies to
    /// keys that have no lease now. True by default.
    /// <para>False makes the rollback exact: a key gets its lease back if that lease still exists. This evicts the holders of locks,
    /// revives released locks, and lets old fencing tokens pass.</para>
    /// </summary>
    public bool KeepLeases { get; init; } = true;

    /// <summary>
    /// The revision whose state the rollback replaces; null (the default) for the current one. Only keys that differ between it and the
    /// target are written. Those that no longer have their value of this revision are kept and reported.
    /// <para>Set it to the revision of a preview, so that no more changes than the preview showed. To undo a rollback, set it to
    /// <see cref="EtcdRollbackResult.UndoFromRevision"/>.</para>
    /// </summary>
    public long? FromRevision { get; init; }

    /// <summary>Keys to neither change nor report, such as those that are rewritten all the time. The client's namespace applies.</summary>
    public IReadOnlyList<EtcdRange> Exclude { get; init; } = [];

    /// <summary>
    /// Called once, before the first write, with the result that the rollback then fills in. Its revisions tell how to finish or undo a rollback
    /// that is cancelled or killed. Not called if there is nothing to write.
    /// </summary>
    public Action<EtcdRollbackResult>? BeforeFirstWrite { get; init; }

    /// <summary>Receives each key right after it was written or kept, in key order. Calls never overlap.</summary>
    public IProgress<EtcdRollbackChange>? Progress { get; init; }

    /// <summary>
    /// Whether to leave <see cref="EtcdRollbackResult.Restored"/> and <see cref="EtcdRollbackResult.Deleted"/> empty and only count, so that a
    /// rollback of very many keys needs little memory. False by default.
    /// </summary>
    public bool CountOnly { get; init; }

    /// <summary>The maximum number of keys to read per request. The default is 1000.</summary>
    public int PageSize { get; init; } = 1000;
}

/// <summary>What a rollback does with keys whose lease has ended since.</summary>
public enum EtcdEndedLeasePolicy
{
    /// <summary>Leave the keys unchanged, which usually means that they stay deleted, because the lease's holder is gone.</summary>
    LeaveOut,

    /// <summary>Restore them without a lease, so that they stay until somebody deletes them.</summary>
    RestoreWithoutLease,
}
