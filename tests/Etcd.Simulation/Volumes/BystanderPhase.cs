using System.Security.Cryptography;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.State;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Runs a healthy cluster beside a second deployment, on which an operator does anything, and whose volumes turn up on a minority of the first
/// cluster's machines. The first must keep its writes, and its quorum while that runs. After a restart it may wait, until its operator has
/// followed the advice.
/// </summary>
internal sealed class BystanderPhase
{
    private const long Minute = 60 * Scheduler.Second;

    private readonly SimRandom _random;
    private readonly VolumeCluster _first;
    private readonly VolumeCluster _second;
    private readonly VolumePhase _healthy;
    private readonly VolumePhase _other;

    public BystanderPhase(VolumeCluster first)
    {
        (_first, _random) = (first, first.Random);
        _second = new VolumeCluster(first, sharesNetwork: _random.Chance(0.4), sharesArchive: _random.Chance(0.65))
        {
            ClockOffset = _random.Pick<long>([0, 0, 5, -5, 1440]) * Minute,
        };
        (_healthy, _other) = (new VolumePhase(first), new VolumePhase(_second));
        _ = new SharedArchiveChecker(first, _second);
    }

    private Host[] Hosts => _healthy.Deployment.Hosts;

    private Host[] Others => _other.Deployment.Hosts;

    /// <exception cref="SimulationFailure">A rule was violated.</exception>
    public void Run()
    {
        try
        {
            RunSteps();
        }
        finally
        {
            _first.Hosts.Concat(_second.Hosts).ToList().ForEach(static host => host.HoldDown());
        }
    }

    private void RunSteps()
    {
        Action origin = _random.Pick<Action>([CopyVolumes, CopyVolumes, RestoreSnapshot, Install, InstallEarlier]);
        _first.Trace.Say("operator", $"{origin.Method.Name}: same network {_second.Neighbor is not null}, archive \"{_second.Flags.Archive.Name}\"");
        if (origin == InstallEarlier)
            OnSecond(origin);

        // An earlier installation has left its archive.
        _healthy.Deployment.StartEmpty(Found);
        _first.MayWait = true;
        if (origin != InstallEarlier)
            OnSecond(origin);

        Action[] steps = [Act, Act, FollowAdvice, FollowAdvice, ActDuringOutage, ActDuringFreeze, ActWithoutArchive, CopyArchive, LeaveRunning, MountStray, MountStray, RestartAll, Restart];
        for (int left = _random.Next(3, 8); left > 0; left--)
        {
            Settle();
            Action step = _random.Pick(steps);
            _first.Trace.Say("operator", step.Method.Name);
            step();
            if (step != ActDuringOutage && step != MountStray && step != RestartAll && step != Restart)
                RequireQuorum();

            _healthy.Churn(upToMs: 4000);
        }

        RestartAll();
        Settle();
        _first.MayHaveRivals = true;
        new RepairOperator(_first, _healthy.Deployment).Run();
        _healthy.Deployment.RequireAllWrites();
        LoseAll();
    }

    /// <summary>Ends a wait as the members advise: removes stray volumes, and chooses this cluster's data over the archive's other writes.</summary>
    private void Settle()
    {
        _first.Calm();
        if (HasQuorum())
            return;

        _first.Trace.Say("operator", $"settles: {_first.Describe()}");
        if (!Hosts.Any(static host => host.Process is { IsWithdrawn: true } && !host.Facts.IsStray))
            RequireQuorum();

        // They stay away until the others serve, and then return empty.
        Host[] strays = Array.FindAll(Hosts, static host => host.Facts.IsStray);
        Array.ForEach(strays, static host => host.HoldDown());
        if (strays.Length == 0 || !HasQuorum())
            SettleArchive(strays);

        Array.ForEach(strays, host => host.Mount(new SimDisk(new SimDiskOptions { Random = _random }), new VolumeFacts()));
        _first.MayHaveRivals = true;
        new RepairOperator(_first, _healthy.Deployment).Run();
        _first.HasMistake = false;
    }

    private void SettleArchive(Host[] gone)
    {
        if (Hosts.Except(gone).Select(static host => host.Process?.Status.WithdrawnData?.Lineage).FirstOrDefault(static lineage => lineage is not null) is not { } own)
        {
            RequireQuorum();
            return;
        }

        Array.ForEach(Others, static host => host.HoldDown());
        _healthy.Deployment.Keep(own);
        if (HasQuorum())
            return;

        // A copy has continued this cluster's own lineage. That takes a recovery, which is no mistake here: it must lose nothing.
        _first.HasMistake = true;
        Host newest = Hosts.Except(gone).MaxBy(static host => host.Facts.Log.Last)!;
        if (_first.Flags.AutoBootstrap)
            _healthy.Deployment.Recover(new RecoverOptions { Keep = newest.Name, Gone = [.. gone.Select(static host => host.Name)] });
        else
            _healthy.Deployment.MakeOwnCluster(newest, updatesUrl: false);
    }

    /// <summary>The recovery must have every archived write, or ask.</summary>
    private void LoseAll()
    {
        if (!_first.Flags.AutoBootstrap || _first.Flags.Archive.Name.Length == 0)
            return;

        _first.Trace.Say("operator", "loses all volumes");
        _first.HasMistake = true;
        Array.ForEach([.. Hosts, .. Others], static host => host.HoldDown());
        Array.ForEach(Hosts, static host => host.Wipe());
        _first.RunFor(10 * Scheduler.Second);
        if (Hosts.Any(static host => host.Process?.Running is not null))
            throw new SimulationFailure("restore", $"empty members have started beside their archive: {_first.Describe()}");

        new RepairOperator(_first, _healthy.Deployment).Run();
    }

    /// <summary>A cluster that has been recovered knows the founders' IDs as removed.</summary>
    private void Found()
    {
        _healthy.Deployment.Found();
        if (_first.Flags.AutoBootstrap && Hosts.Length > 1 && _random.Chance(0.5))
        {
            _first.HasMistake = true;
            RecoverAtFirstMachine(_healthy.Deployment, new RecoverOptions { Keep = Hosts[0].Name });
            new RepairOperator(_first, _healthy.Deployment).Run();
            _first.HasMistake = false;
        }

        _healthy.Deployment.Write(_random.NextInt64(5 * Scheduler.Second));
        RequireQuorum();
    }

    private void RecoverAtFirstMachine(Deployment deployment, RecoverOptions options)
    {
        Host[] gone = deployment.Hosts[1..];
        Array.ForEach(gone, static host => host.HoldDown());
        _first.RunFor(3 * Scheduler.Second);
        deployment.Recover(options with { Gone = [.. gone.Select(static host => host.Name)] });
        Array.ForEach(gone, static host => host.Wipe());
    }

    private void CopyVolumes()
    {
        foreach ((Host original, Host copy) in Hosts.Zip(Others))
        {
            (SimDisk disk, VolumeFacts facts) = original.TakeImage();
            copy.Mount(disk, facts);
        }

        _healthy.Deployment.Write(_random.Chance(0.3) ? 0 : 3 * Scheduler.Second);
        Array.ForEach(Others, static host => host.Start());
    }

    private void RestoreSnapshot()
    {
        using StateExport state = Hosts[0].Process!.Serving!.State.ExportApplied();
        byte[] database = [.. state.Chunks().SelectMany(static piece => piece.ToArray())];
        foreach (Host host in Others)
        {
            var disk = new SimDisk(new SimDiskOptions { Random = _random });
            disk.Place("/backup.db", [.. database, .. SHA256.HashData(database)]);
            var restore = new RestoreOptions
            {
                File = "/backup.db",
                DataDir = Host.DataDirectory,
                Name = host.Name,
                InitialCluster = host.Flags.InitialCluster,
                InitialAdvertisePeerUrls = host.Url,
            };
            SnapshotRestore.Run(restore, disk, NullLogger.Instance, HostProcess.Wal);
            host.Mount(disk.Image(CrashKind.EverythingUnsynced), new VolumeFacts { IsRestored = true });
        }

        _other.BackUp();
        Array.ForEach(Others, static host => host.Start());
    }

    private void Install()
    {
        if (_random.Chance(0.5))
            _other.Deployment.StartEmpty(_other.Deployment.Found);
        else
            Array.ForEach(Others, static host => host.Start());
    }

    private void InstallEarlier()
    {
        _other.Deployment.Found();
        _other.Deployment.Write(Scheduler.Second);
        if (_second.Flags.AutoBootstrap && Others.Length > 1 && _random.Chance(0.7))
        {
            RecoverAtFirstMachine(_other.Deployment, new RecoverOptions { Keep = Others[0].Name });
            _other.Deployment.Write(_random.NextInt64(10 * Scheduler.Second));
        }

        _other.BackUp();
        Array.ForEach(Others, static host => host.HoldDown());
    }

    private void Act() => OnSecond(_other.Act);

    /// <summary>Follows what a copy is told, or else what the members and <c>recover</c> say. A drill's operator may skip to its end.</summary>
    private void FollowAdvice() => OnSecond(() =>
    {
        if (Others.FirstOrDefault(static host => host.Advice.Contains(OperatorAdvice.ForCopy, StringComparison.Ordinal)) is { } copy)
            _other.Deployment.MakeOwnCluster(copy, updatesUrl: _random.Chance(0.7));
        else if (_second.Flags.AutoBootstrap && _random.Chance(0.5))
            RecoverAtFirstMachine(_other.Deployment, new RecoverOptions { WithoutArchive = true });

        new RepairOperator(_second, _other.Deployment).Run();
    });

    private void ActDuringOutage()
    {
        Array.ForEach(Hosts, static host => host.HoldDown());
        _random.Pick<Action>([Act, FollowAdvice])();
        Array.ForEach(Hosts, static host => host.Start());
    }

    private void ActDuringFreeze()
    {
        Array.ForEach(Hosts, static host => host.Freeze());
        _random.Pick<Action>([Act, FollowAdvice, RestoreSecond])();
        Array.ForEach(Hosts, static host => host.Thaw());
        LeaveRunning();
    }

    private void ActWithoutArchive()
    {
        _first.ReachesArchive = false;
        _random.Pick<Action>([FollowAdvice, RestoreSecond])();
        _first.ReachesArchive = true;
        LeaveRunning();
    }

    /// <summary>The second site gets a one-way copy of the archive, and may restore it.</summary>
    private void CopyArchive()
    {
        foreach ((string name, byte[] content) in _first.Archive.Where(static item => item.Key.StartsWith("/archive/", StringComparison.Ordinal)).ToArray())
            _first.Archive[_second.Flags.Archive.Name + name["/archive".Length..]] = content;

        RestoreSecond();
    }

    private void RestoreSecond() => OnSecond(() =>
    {
        Array.ForEach(Others, static host => host.HoldDown());
        Array.ForEach(Others, static host => host.Wipe());
        new RepairOperator(_second, _other.Deployment).Run();
        _other.Deployment.Write(2 * Scheduler.Second);
    });

    /// <summary>If clients can write to both deployments for a minute, and these share an archive, one of them must have alerted.</summary>
    private void LeaveRunning()
    {
        _second.Calm();
        RequireQuorum();
        if (_first.Flags.Archive.Name.Length == 0 || _second.Flags.Archive != _first.Flags.Archive)
            return;

        for (long began = _first.Scheduler.Now; _other.Deployment.Ready().Length > 0 && _healthy.Deployment.Ready().Length > 0; _first.RunFor(2 * Scheduler.Second))
        {
            if (Hosts.Concat(Others).Any(static host => host.Process?.Serving?.ArchiveWriter?.Status.ConflictSeenAt is not null))
            {
                _first.Count(VolumePath.ArchiveAlerted);
                return;
            }

            if (_first.Scheduler.Now - began > Minute)
                throw new SimulationFailure("alert", $"both deployments have served for a minute with one archive: {_first.Describe()}; {_second.Describe()}");
        }
    }

    private void MountStray()
    {
        if (_random.Chance(0.5))
            _other.BackUp();

        Host[] sound = Array.FindAll(Hosts, static host => !host.Facts.IsStray && !host.Facts.Member.IsNone);
        if (!_other.Images.Any() || sound.Length <= (Hosts.Length / 2) + 1)
            return;

        if (!_first.RunUntil(() => _healthy.Deployment.Ready().Intersect(sound).Count() == sound.Length, RepairOperator.ProofTime))
            throw new SimulationFailure("quorum", $"a member no longer acknowledges writes: {_first.Describe()}");

        Host host = _random.Pick(sound);

        // Usually it is the volume that was made for a machine of that name.
        bool isAnyVolume = _random.Chance(0.2) || _other.Images.All(image => image.Key.Name != host.Name);
        (SimDisk disk, VolumeFacts facts) = _random.Pick([.. _other.Images.Where(image => isAnyVolume || image.Key.Name == host.Name)]).Value;
        Host[] stopped = _random.Chance(0.3) ? Hosts : [host];
        Array.ForEach(stopped, static host => host.HoldDown());
        host.Mount(disk.Image(CrashKind.EverythingUnsynced), facts with { IsStray = true });
        Array.ForEach(stopped, static host => host.Start());
        _first.Count(VolumePath.StrayMounted);
        if (stopped.Length == 1)
            RequireQuorum();
    }

    private void RestartAll() => Array.ForEach(Hosts, host => (_random.Chance(0.5) ? host.Crash : (Action)host.Restart)());

    private void Restart()
    {
        _random.Pick(Hosts).Restart();
        _random.Pick(Hosts).TakeLead();
    }

    private bool HasQuorum() => _first.RunUntil(() => _healthy.Deployment.Ready().Count(static host => !host.Facts.IsStray) > Hosts.Length / 2, Minute / 2);

    private void RequireQuorum()
    {
        _first.Calm();
        if (!HasQuorum())
            throw new SimulationFailure("quorum", $"the first cluster has none: {_first.Describe()}");
    }

    private void OnSecond(Action action)
    {
        try
        {
            action();
        }
        catch (SimulationFailure failure) when (failure != _first.Failure)
        {
            _first.Trace.Say("operator", $"gives up on the second deployment: {failure.Message}");
        }
    }
}
