using Etcd.Client;

namespace Etcd.Configuration.Management;

/// <summary>
/// Tracks the instances whose reports disappear before they have applied a change. An instance that shuts down revokes its
/// lease. If the lease may have expired instead, the instance may be frozen or disconnected, and still use the earlier
/// settings.
/// </summary>
internal sealed class DepartureTracker(IEtcdClient client, TimeProvider clock)
{
    private const int ConcurrentLookupsMax = 64;

    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    private readonly long _start = clock.GetTimestamp();
    private readonly Dictionary<EtcdKey, Awaited> _awaited = [];

    public EtcdInstanceReport[] Stopped => Gone(hasStopped: true);

    public EtcdInstanceReport[] Vanished => Gone(hasStopped: false);

    private TimeSpan Now => clock.GetElapsedTime(_start);

    public void Note(IReadOnlyList<EtcdInstanceReport> all, EtcdRollout rollout)
    {
        HashSet<EtcdKey> present = [.. all.Select(static report => report.Origin.Key)];
        var open = rollout.Pending.Concat(rollout.Rejected).Concat(rollout.Failing).ToDictionary(static report => report.Origin.Key);
        foreach ((EtcdKey key, Awaited awaited) in _awaited)
        {
            if (!present.Contains(key))
                awaited.HasStopped ??= Now < awaited.LeasedUntil;
            else if (!open.ContainsKey(key) || awaited.HasStopped is not null)
                _awaited.Remove(key);
        }

        foreach ((EtcdKey key, EtcdInstanceReport report) in open)
            _awaited.TryAdd(key, new Awaited(report));
    }

    public Task ReadLeasesAsync(CancellationToken cancellation) => Parallel.ForEachAsync(
        _awaited.Values.Where(awaited => awaited.HasStopped is null && awaited.Report.Origin.Lease != default && awaited.LeasedUntil < Now + Margin),
        new ParallelOptions { MaxDegreeOfParallelism = ConcurrentLookupsMax, CancellationToken = cancellation },
        ReadLeaseAsync);

    private async ValueTask ReadLeaseAsync(Awaited awaited, CancellationToken cancellation)
    {
        TimeSpan asked = Now;
        try
        {
            if (await client.Leases.TimeToLiveAsync(awaited.Report.Origin.Lease, cancellationToken: cancellation).ConfigureAwait(false) is { } lease)
                awaited.LeasedUntil = asked + lease.Remaining;
        }
        catch (EtcdException)
        {
            // Without proof that it has stopped, an instance counts as vanished.
        }
    }

    private EtcdInstanceReport[] Gone(bool hasStopped) =>
        [.. _awaited.Values.Where(a => a.HasStopped == hasStopped).Select(static a => a.Report).DistinctBy(static r => (r.Service, r.Instance))];

    private sealed class Awaited(EtcdInstanceReport report)
    {
        public EtcdInstanceReport Report => report;

        /// <summary>Its lease cannot expire before this time.</summary>
        public TimeSpan LeasedUntil { get; set; }

        /// <summary>Null while its report exists.</summary>
        public bool? HasStopped { get; set; }
    }
}
