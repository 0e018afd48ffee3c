using Etcd.Simulation.Checkers;
using Etcd.Simulation.Clients;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Liveness;
using Etcd.Simulation.Members;
using Etcd.Simulation.Mutations;
using Etcd.Simulation.Network;
using Etcd.Simulation.Volumes;

namespace Etcd.Simulation.Runs;

/// <summary>
/// One run from one seed. In the first phase, everything fails that the options allow. In the second, nothing fails any more and the cluster must
/// make progress: first a majority alone, if the options say so, then all members. Some runs then have a <see cref="LivenessPhase"/>.
/// The <see cref="VolumePhase"/> comes last, with a cluster of its own.
/// </summary>
internal sealed class Simulator
{
    /// <summary>Within this time, a connected majority must answer a request, and all members must converge.</summary>
    private const long HealingTime = 90 * Scheduler.Second;

    private const long ShortLease = 8 * Scheduler.Second;

    private readonly ulong _seed;
    private readonly bool _isDrawn;
    private readonly SimCluster _cluster;
    private readonly FaultInjector _faults;
    private readonly SimRandom _random;
    private readonly List<SimWatcher> _watchers = [];
    private readonly SimRestorer _restorer;
    private readonly VolumeCluster? _volumes;

    public Simulator(ulong seed, TextWriter? trace = null, Mutation? mutation = null, Func<SwarmOptions, SwarmOptions>? change = null)
    {
        _seed = seed;
        _isDrawn = change is null && mutation is null;
        _random = new SimRandom(seed);
        var options = SwarmOptions.Draw(_random.Fork());
        if (change is not null)
            options = change(options);
        else if (HasLastingFault(seed))
            options = LastingFault.Draw(_random.Fork()).AddTo(options);

        _cluster = new SimCluster(mutation?.Adjust(options) ?? options, _random.Fork(), trace, mutation);
        _faults = new FaultInjector(_cluster, _random.Fork());
        // A separate generator, so that the other draws of older seeds stay.
        _restorer = new SimRestorer(_cluster, new SimRandom(~_seed + 2));
        if (mutation is VolumeMutation || _isDrawn)
            _volumes = new VolumeCluster(new SimRandom(~_seed + 3), trace, mutation as VolumeMutation ?? new VolumeMutation());
    }

    public SimCluster Cluster => _cluster;

    private Scheduler Scheduler => _cluster.Scheduler;

    private TimeSpan Simulated => TimeSpan.FromTicks(Scheduler.Now + (_volumes?.Scheduler.Now ?? 0));

    /// <summary>Whether a seed checks liveness, unless the caller changes its options.</summary>
    public static bool HasLastingFault(ulong seed) => seed % 4 == 0;

    /// <summary>Executes the run.</summary>
    /// <param name="onlyVolumes">Skips the phases before the <see cref="VolumePhase"/>, which does not depend on them.</param>
    /// <exception cref="SimulationFailure">A rule was broken, or something threw.</exception>
    public RunResult Run(bool onlyVolumes = false)
    {
        try
        {
            if (!onlyVolumes && _cluster.Mutation is not VolumeMutation)
                ThreadPoolChecker.Check(RunPhases);

            if (_volumes is not null)
                ThreadPoolChecker.Check(_volumes.Mutation is BystanderMutation ? new BystanderPhase(_volumes).Run : new VolumePhase(_volumes).Run);
        }
        catch (Exception e)
        {
            string what = $"seed {_seed} failed after {Simulated.TotalSeconds:F3} s: {e.Message} [{_cluster.Options}]";
            bool isBystander = _cluster.Mutation?.GetType() == typeof(BystanderMutation);
            if (_isDrawn || isBystander)
                what += $"\nTrace it with:\ndotnet run --project tests/Etcd.Simulation -- --seed {_seed}{(isBystander ? " --bystander" : onlyVolumes ? " --volumes" : "")} --trace";

            throw new SimulationFailure((e as SimulationFailure)?.Checker ?? "exception", what, e);
        }
        finally
        {
            // A broken connection would wake a member that has failed, and throw its failure again.
            _cluster.Machines.ForEach(static machine => machine.Process?.WhenEnded.Clear());

            // The runtime knows the members' metrics, and would keep each cluster of thousands in memory.
            _cluster.Machines.ForEach(static machine => machine.Destroy());
        }

        ulong hash = _cluster.Trace.Hash ^ (_volumes?.Trace.Hash ?? 0);
        return new RunResult(_cluster.Options, hash, Simulated, new RunCounts(
            Scheduler.Happened,
            _cluster.Network.Sent,
            (long)_cluster.Consensus.Committed,
            _cluster.History.Answers,
            _cluster.History.Reads,
            _cluster.Consensus.Elections,
            _faults.Count,
            _cluster.Network.SnapshotsDelivered,
            Math.Max(0, _cluster.Membership.Changes - _cluster.Options.Members))
        {
            WatchEvents = _watchers.Sum(static watcher => watcher.Events),
            WatchCompactions = _watchers.Sum(static watcher => watcher.Compactions),
            Denials = _cluster.History.Denials,
            NoSpace = _cluster.History.NoSpace,
            MemoryStops = _cluster.MemoryStops,
            LostDisks = _cluster.LostDisks,
            Replacements = _cluster.Replacements,
            Restores = _cluster.History.Restores.Count,
            Failover = _cluster.History.Failover.Counts,
            Volumes = _volumes?.Counts ?? default,
        });
    }

    private void RunPhases()
    {
        // A separate generator, so that runs without these crashes keep their sequence.
        var births = new SimRandom(~_seed);
        foreach (Machine machine in _cluster.Machines.ToArray())
        {
            if (births.Chance(_cluster.Options.BirthCrashes))
                machine.Disk.CrashAtOperation = births.Next(1, 40);

            machine.Start();
        }

        // A separate generator also draws the load that was added later.
        var more = new SimRandom(~_seed + 1);
        for (int i = 0; i < _cluster.Options.Clients; i++)
            new SimClient(_cluster, "c" + (i + 1), _random.Fork(), more.Fork()).Start();

        new SimOperator(_cluster, _random.Fork()).Start();
        new SimAdministrator(_cluster, more.Fork()).Start();
        new SimQuotaOperator(_cluster, more.Fork()).Start();
        for (int i = 0; i < _cluster.Options.Watchers; i++)
        {
            var watcher = new SimWatcher(_cluster, "w" + (i + 1), more.Fork());
            _watchers.Add(watcher);
            watcher.Start();
        }

        for (int i = 0; i < _cluster.Options.RetryingClients; i++)
            new RetryingClient(_cluster, "r" + (i + 1), more.Fork()).Start();

        for (int i = 0; i < _cluster.Options.LeaseHolders; i++)
            new SimLeaseHolder(_cluster, i + 1, more.Fork()).Start();

        _restorer.Start();
        _faults.Start();
        Scheduler.RunUntil(_cluster.Options.FaultSeconds * Scheduler.Second);
        Heal();
    }

    private void Heal()
    {
        _faults.Stop();
        _cluster.IsHealing = true;
        _cluster.Network.Options = new NetworkOptions { DelayMin = 500, DelayMax = 20_000 };
        _cluster.Network.Heal();
        var away = new List<Machine>();
        // A member that has lost data needs one that has them, and that may be among those who stay away.
        if (_cluster.Options is { MinorityStaysAway: true, DamageRate: 0, DiskLossRate: 0 })
            HoldBack(away);

        foreach (Machine machine in _cluster.Machines)
        {
            if (!away.Contains(machine) && (machine.HasBegun || _cluster.Membership.IsMember(machine.Id)))
                machine.Release();
        }

        if (away.Count > 0)
        {
            MakeProgress($"with {string.Join(' ', away.Select(m => m.Name))} away", away);
            foreach (Machine machine in away)
                machine.Release();
        }

        MakeProgress("with all members", []);
        if (_cluster.Options.Lasting is { } lasting)
            new LivenessPhase(_cluster, lasting, _random.Fork()).Run();

        _cluster.ClientsRun = false;
        Converge();
        RestoreOnce();
        LetLeasesEnd();
        FinalChecker.Check(_cluster);
    }

    /// <summary>Whatever has happened, a cluster without faults can go back to a saved state.</summary>
    private void RestoreOnce()
    {
        // A state can be too large for a small quota or heap.
        if (_cluster.Options is not { RestoreRate: > 0, LimitsSpace: false })
            return;

        _restorer.Insists = true;
        int before = _cluster.History.Restores.Count;
        long began = Scheduler.Now;
        while (_cluster.History.Restores.Count == before)
        {
            if (Scheduler.Now - began > HealingTime)
                throw new SimulationFailure("restore", $"no saved state could be restored within {HealingTime / Scheduler.Second} s: {Describe()}");

            Scheduler.RunUntil(Scheduler.Now + (50 * Scheduler.Millisecond));
        }

        _restorer.Insists = false;
        Converge();
    }

    /// <summary>Waits until short leases have expired, as nobody renews them any more.</summary>
    private void LetLeasesEnd()
    {
        long began = Scheduler.Now;
        while (_cluster.History.HasLeaseOf(ShortLease))
        {
            if (Scheduler.Now - began > HealingTime)
                throw new SimulationFailure("lease", $"a lease of at most {ShortLease / Scheduler.Second} s is still there after {HealingTime / Scheduler.Second} s");

            Scheduler.RunUntil(Scheduler.Now + (50 * Scheduler.Millisecond));
        }

        Converge();
    }

    /// <summary>Shuts down a minority of the voters.</summary>
    private void HoldBack(List<Machine> away)
    {
        int most = (_cluster.Membership.Voters.Count - 1) / 2;
        foreach (Machine machine in _cluster.Machines)
        {
            if (away.Count < most && _cluster.Membership.Voters.Contains(machine.Id.Value) && _random.Chance(0.6))
            {
                machine.HoldDown();
                away.Add(machine);
            }
        }
    }

    /// <summary>Commands proposed from now on must be answered in time.</summary>
    private void MakeProgress(string circumstances, List<Machine> away)
    {
        // With a small quota, a refusal is an answer too, so count successful puts. Users may lack the right to put.
        Func<long> done = _cluster.Options is { LimitsSpace: true, RightsRate: 0 } ? () => _cluster.History.Puts : () => _cluster.History.Answers;
        long before = done();
        ulong committed = _cluster.Consensus.Committed;
        long began = Scheduler.Now;
        while (done() < before + 3)
        {
            int awayVoters = away.Count(m => _cluster.Membership.Voters.Contains(m.Id.Value));
            if (awayVoters * 2 >= _cluster.Membership.Voters.Count && awayVoters > 0)
            {
                // A pending membership change has taken effect, so the held-back members are no longer a minority.
                return;
            }

            if (Scheduler.Now - began > HealingTime)
            {
                throw new SimulationFailure(
                    "progress",
                    $"{circumstances}: {done() - before} answers in {HealingTime / Scheduler.Second} s; committed {committed} to {_cluster.Consensus.Committed}; {Describe()}");
            }

            Scheduler.RunUntil(Scheduler.Now + (50 * Scheduler.Millisecond));
        }
    }

    private void Converge()
    {
        long began = Scheduler.Now;
        while (!HasConverged())
        {
            if (Scheduler.Now - began > HealingTime)
                throw new SimulationFailure("convergence", $"not all members agree, or not all watches have everything, after {HealingTime / Scheduler.Second} s: {Describe()}");

            Scheduler.RunUntil(Scheduler.Now + (50 * Scheduler.Millisecond));
        }
    }

    private bool HasConverged()
    {
        // A lost member is removed first; it must also have been replaced, if it may be, and vote again.
        if (_cluster.Options.DiskLossRate > 0
            && (_cluster.Membership.Learners.Count > 0 || _cluster.Machines.Exists(static machine => !machine.IsGone && !machine.HasBegun)))
        {
            return false;
        }

        foreach (Machine machine in _cluster.Machines)
        {
            if (_cluster.Membership.IsMember(machine.Id) && !HasConverged(machine.SimMemberProcess))
                return false;
        }

        return !_watchers.Exists(static watcher => watcher.Late.Any());
    }

    /// <summary>
    /// Whether a member has applied everything, knows the leader and the cluster's version, and serves.
    /// </summary>
    private bool HasConverged(SimMemberProcess? simMemberProcess) =>
        simMemberProcess is not null
        && simMemberProcess.Applied == _cluster.Consensus.Committed
        && simMemberProcess.Raft.Committed.Value == simMemberProcess.Applied
        && !simMemberProcess.Raft.Leader.IsNone
        && simMemberProcess.Members.Current.Version is not null
        && simMemberProcess.IsServing
        && (_cluster.Options.DamageRate == 0 || simMemberProcess.IsWhole());

    private string Describe() => string.Join("; ", _watchers.SelectMany(static watcher => watcher.Late).Concat(_cluster.Machines.Select(m => $"{m.Name} {m.Id} {(m.SimMemberProcess is { } simMemberProcess ? simMemberProcess.Describe() : m.IsHeldDown ? "held down" : "down")}")));
}
