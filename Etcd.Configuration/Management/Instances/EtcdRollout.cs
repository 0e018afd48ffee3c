namespace Etcd.Configuration;

/// <summary>How far settings have reached the instances that read them. Only running instances that report are counted.</summary>
/// <param name="Applied">The instances that use the settings.</param>
/// <param name="Rejected">The instances that rejected them.</param>
/// <param name="Pending">The instances that have not reported on them yet.</param>
public sealed record EtcdRollout(
    IReadOnlyList<EtcdInstanceReport> Applied, IReadOnlyList<EtcdInstanceReport> Rejected, IReadOnlyList<EtcdInstanceReport> Pending)
{
    /// <summary>The instances that use the settings although their options fail with them; see <see cref="EtcdInstanceReport.Problem"/>.</summary>
    public IReadOnlyList<EtcdInstanceReport> Failing { get; init; } = [];

    /// <summary>The instances that have accepted the settings, but in which only startup code or cached options have read a changed key.</summary>
    public IReadOnlyList<EtcdInstanceReport> NeedsRestart { get; init; } = [];

    /// <summary>
    /// The instances that run a gradual rollout's candidate on top of the settings. The result of waiting for a change does not
    /// list them separately.
    /// </summary>
    public IReadOnlyList<EtcdInstanceReport> Canaries { get; init; } = [];

    /// <summary>
    /// The instances that started with a candidate which was not committed, and need a restart; see
    /// <see cref="EtcdInstanceReport.AbandonedRolloutId"/>. Each is in another list too.
    /// </summary>
    public IReadOnlyList<EtcdInstanceReport> Abandoned { get; init; } = [];

    /// <summary>The instances whose reports expired during a wait. They may be frozen or cut off, and still use the earlier settings.</summary>
    public IReadOnlyList<EtcdInstanceReport> Vanished { get; init; } = [];

    /// <summary>The instances that shut down during a wait, before they applied the settings. They do not count.</summary>
    public IReadOnlyList<EtcdInstanceReport> Stopped { get; init; } = [];

    /// <summary>
    /// The instances of other services that report reading these settings, although the settings belong to one service. They do not
    /// count, because any service can make that claim.
    /// </summary>
    public IReadOnlyList<EtcdInstanceReport> OtherReaders { get; init; } = [];

    /// <summary>
    /// The effects of the changed keys. Without a change, the effects of the most recently written keys and of all others that an
    /// instance did not start with, or does not read.
    /// </summary>
    public IReadOnlyList<EtcdKeyEffect> Effects { get; init; } = [];

    /// <summary>The number of instances.</summary>
    public int Total => Applied.Count + Rejected.Count + Pending.Count + Failing.Count + NeedsRestart.Count + Canaries.Count + Vanished.Count;

    /// <summary>
    /// Whether there are instances, all of them have accepted the settings, and none is <see cref="Abandoned"/>. Some may still have an old value,
    /// or be canaries.
    /// </summary>
    public bool IsComplete => Total > 0 && Abandoned.Count == 0 && Applied.Count + NeedsRestart.Count + Canaries.Count == Total;
}
