using Etcd.Server.Primitives;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Liveness;

/// <summary>
/// Checks what each member's clients get while a fault lasts. The only grace period is a failover: it begins when the leader falls sick or
/// hands over, and ends as soon as all members that must serve follow one of themselves.
/// </summary>
/// <param name="cluster">The cluster.</param>
/// <param name="slowSync">The mean duration of a slow disk's fsync; zero if no disk is slow.</param>
internal sealed class LivenessChecker(SimCluster cluster, long slowSync)
{
    // Two election timeouts until a leader misses its quorum, two until a follower campaigns, and two more after a split vote.
    private const long FailoverMax = 7 * Scheduler.Second;

    // The server's request timeout of 7 s, which it checks twice a second.
    private const long ResponseMax = 8 * Scheduler.Second;

    private const long LatencyMax = 500 * Scheduler.Millisecond;
    private const long RelayAttemptMax = Scheduler.Second;

    // The server waits one election timeout for its disk, and three for apply or a leader. A leader first takes two to miss its quorum.
    private const long DiskStallDetectionMax = 2 * Scheduler.Second;
    private const long ApplyStallDetectionMax = 4 * Scheduler.Second;
    private const long LeaderLossDetectionMax = 6 * Scheduler.Second;

    // A write can wait for one fsync before it is proposed, and for two each on the leader and on a follower. Each varies by a quarter.
    private const int SyncsPerRequestMax = 7;

    private readonly Dictionary<Machine, (Health Health, long Since)> _health = [];
    private readonly List<(Machine Machine, long Id)> _leases = [];
    private readonly List<Probe> _probes = [];
    private Term _term;
    private bool _wasHandover;
    private bool _leaderHasExtensions;
    private bool _lastLeaderHadExtensions;
    private long _changedAt = cluster.Scheduler.Now;

    /// <summary>The leader that all serving members follow; null during a failover.</summary>
    public Machine? Leader { get; private set; }

    private long Now => cluster.Scheduler.Now;

    public void SetHealth(Machine machine, Health health)
    {
        _health[machine] = (health, Now);
        if (health is Health.Isolated or Health.Impaired or Health.Down)
            _leases.RemoveAll(lease => lease.Machine == machine);

        if (cluster.Trace.IsOn)
            cluster.Trace.Say(machine.Name, $"is now {health}");
    }

    public void OnSent(Probe probe) => _probes.Add(probe);

    /// <summary>The lease is renewed through this member, and must live for as long as the member can get renewals through.</summary>
    public void OnLeaseGranted(Machine machine, long lease) => _leases.Add((machine, lease));

    /// <summary>Checks all rules; call it every few milliseconds.</summary>
    public void Check()
    {
        foreach ((Machine machine, long lease) in _leases)
        {
            if (!cluster.History.Model.Leases.Contains(lease))
                throw new SimulationFailure("lease lost", $"lease {lease} expired although it was renewed through {Describe(machine)}");
        }

        CheckLeader();
        _probes.RemoveAll(HasPassed);
    }

    private Health HealthOf(Machine machine) => _health.GetValueOrDefault(machine).Health;

    private bool MustServe(Machine machine) => HealthOf(machine) is Health.Healthy or Health.Slow;

    private void CheckLeader()
    {
        if (Leader is { } leader)
        {
            if (IsAgreedLeader(leader) && leader.SimMemberProcess!.Raft.Term == _term)
                return;

            if (HealthOf(leader) == cluster.Machines.Min(HealthOf))
                throw new SimulationFailure("stable leader", $"{Describe(leader)} lost its leadership, although no member is healthier");

            (Leader, _changedAt, _lastLeaderHadExtensions) = (null, Now, _leaderHasExtensions);
            _wasHandover = HealthOf(leader) is Health.Slow or Health.Stalled;
        }

        if (cluster.Machines.Find(IsAgreedLeader) is { } next)
            (Leader, _term, _changedAt, _leaderHasExtensions) = (next, next.SimMemberProcess!.Raft.Term, Now, next.SimMemberProcess.HasExtensions);
        else if (Now - _changedAt > FailoverMax)
            throw new SimulationFailure("failover", $"no working leader: {string.Join("; ", cluster.Machines.Select(Describe))}");
    }

    private bool IsAgreedLeader(Machine leader) =>
        MustServe(leader) && cluster.Machines.TrueForAll(machine => !MustServe(machine) || machine.SimMemberProcess?.Raft.Leader == leader.Id);

    /// <summary>Whether a probe has met its rule; false if it is too early to tell.</summary>
    private bool HasPassed(Probe probe)
    {
        (Health health, long since) = _health.GetValueOrDefault(probe.Machine);
        long sickFor = probe.SentAt - since;
        return health switch
        {
            Health.Down => true,
            _ when probe.Kind == ProbeKind.SerializableRead => Expect("serves", probe, probe.Succeeded, probe.SentAt),
            Health.Healthy or Health.Slow => IsServed(probe),
            Health.Stalled when probe.Kind == ProbeKind.KeepAlive => IsServed(probe),
            Health.Stalled when sickFor > (probe.Machine.IsDiskStalled ? DiskStallDetectionMax : ApplyStallDetectionMax) => IsRefused(probe),
            Health.CutFromLeader when probe.Kind == ProbeKind.KeepAlive => IsAnswered(probe),
            Health.CutFromLeader or Health.Isolated when sickFor > LeaderLossDetectionMax => IsRefused(probe),
            _ => IsAnswered(probe),
        };
    }

    private bool IsServed(Probe probe)
    {
        // Any failover may fail a read. A write may be lost only with etcd, if the leader is gone. Keep-alives must be retried.
        bool keepsWrites = _wasHandover || (_lastLeaderHadExtensions && probe.Machine.SimMemberProcess is { HasExtensions: true });
        bool mustSurvive = probe.Kind == ProbeKind.KeepAlive || (probe.Kind == ProbeKind.Write && keepsWrites);
        bool metFailover = Leader is null || probe.SentAt <= _changedAt;
        if (metFailover && (!mustSurvive || HistoryChecker.ProvesNeverRan(probe.Error)))
            return IsAnswered(probe);

        if (Leader is null)
            return probe.Succeeded;

        bool usesSlowDisk = HealthOf(probe.Machine) == Health.Slow || HealthOf(Leader) == Health.Slow;
        long latencyMax = LatencyMax + (usesSlowDisk ? SyncsPerRequestMax * slowSync : 0);
        return Expect("serves", probe, probe.Succeeded, Math.Max(probe.SentAt, _changedAt) + latencyMax);
    }

    private bool IsRefused(Probe probe)
    {
        long latencyMax = LatencyMax + (probe.Kind == ProbeKind.KeepAlive ? RelayAttemptMax : 0);
        return Expect("refuses", probe, HistoryChecker.ProvesNeverRan(probe.Error), probe.SentAt + latencyMax);
    }

    private bool IsAnswered(Probe probe) => Expect("responds", probe, probe.IsAnswered, probe.SentAt + ResponseMax);

    private bool Expect(string rule, Probe probe, bool holds, long deadline)
    {
        if (holds || Now <= deadline)
            return holds;

        string outcome = probe.IsAnswered ? probe.Error?.Text ?? "success" : "no response";
        long ageMs = (Now - probe.SentAt) / Scheduler.Millisecond;
        throw new SimulationFailure(rule, $"a {probe.Kind} sent {ageMs} ms ago got {outcome} from {Describe(probe.Machine)}");
    }

    private string Describe(Machine machine) => $"{machine.Name} ({HealthOf(machine)}, {machine.SimMemberProcess?.Describe() ?? "down"})";
}
