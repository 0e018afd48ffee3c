namespace Etcd.Client.Hosting;

/// <summary>This instance's exclusive right to a partition or to a run of a job. Safe for concurrent use.</summary>
public abstract class EtcdClaim
{
    private readonly IClaim _claim;

    private protected EtcdClaim(IClaim claim) => _claim = claim;

    /// <summary>A fencing token for resources outside etcd. Every later owner of the partition, or run of the schedule, has a higher one.</summary>
    public long FencingRevision => _claim.FencingRevision;

    /// <summary>A transaction condition that holds while the claim lasts. Add it to writes that a former holder must not make.</summary>
    public EtcdCompare StillHeld => _claim.StillHeld;

    /// <summary>
    /// Fires before the instance's lease can expire, and shortly after the claim's key is deleted or the lease is revoked. In the latter cases,
    /// another instance may already have taken over. It does not fire for an orderly handover.
    /// </summary>
    public CancellationToken LostToken => _claim.LostToken;

    /// <summary>Whether the claim may have been lost. Accurate immediately after the process was suspended.</summary>
    public bool IsLost => _claim.IsLost;
}

/// <summary>The state behind an <see cref="EtcdClaim"/>.</summary>
internal interface IClaim
{
    long FencingRevision { get; }

    EtcdCompare StillHeld { get; }

    CancellationToken LostToken { get; }

    bool IsLost { get; }
}
