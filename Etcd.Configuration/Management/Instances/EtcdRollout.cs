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

    /// <summary>The number of instances.</summary>
    public int Total => Applied.Count + Rejected.Count + Pending.Count + Failing.Count;

    /// <summary>Whether there are instances, and all of them use the settings.</summary>
    public bool IsComplete => Total > 0 && Applied.Count == Total;
}
