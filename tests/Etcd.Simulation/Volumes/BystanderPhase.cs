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
/// cluster's machines. The first must keep its quorum and its writes, and none of its members may withdraw.
/// </summary>
internal sealed class BystanderPhase
{
    /// <summary>After this time, a member's record that it has served survives a power failure.</summary>
    private const long ContactsDurable = 12 * Scheduler.Second;

    private readonly SimRandom _random;
    private readonly VolumeCluster _first;
    private readonly VolumeCluster _second;
    private readonly VolumePhase _healthy;
    private readonly VolumePhase _other;
    private readonly SharedArchiveChecker _archive;

    public BystanderPhase(VolumeCluster first)
    {
        (_first, _random) = (first, first.Random);
        _second = new VolumeCluster(first, sharesNetwork: _random.Chance(0.4), sharesArchive: _random.Chance(0.75));
        (_healthy, _other) = (new VolumePhase(first), new VolumePhase(_second));
        _archive = new SharedArchiveChecker(first, _second);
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
        catch (SimulationFailure) when (_archive.IsSuperseded)
        {
            _first.Count(VolumePath.Superseded);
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

        Found();
        if (origin != InstallEarlier)
            OnSecond(origin);

        Action[] steps = [Act, Act, FollowAdvice, FollowAdvice, ActDuringOutage, ActWithoutArchive, MountStray, MountStray, RestartAll, Restart];
        for (int left = _random.Next(3, 8); left > 0; left--)
        {
            Action step = _random.Pick(steps);
            _first.Trace.Say("operator", step.Method.Name);
            step();
            _healthy.Churn(upToMs: 4000);
            RequireQuorum();
        }

        RestartAll();
        RequireQuorum();
        _first.MayHaveRivals = true;
        new RepairOperator(_first, _healthy.Deployment).Run();
        _healthy.Deployment.RequireAllWrites();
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

    /// <summary>The copies first start while the originals run. Nothing tells a copy from a moved member whose old process has ended.</summary>
    private void CopyVolumes()
    {
        foreach ((Host original, Host copy) in Hosts.Zip(Others))
        {
            (SimDisk disk, VolumeFacts facts) = original.TakeImage();
            copy.Mount(disk, facts);
        }

        _healthy.Deployment.Write(_random.Chance(0.3) ? 0 : 3 * Scheduler.Second);
        Array.ForEach(Others, static host => host.Start());
        _healthy.Deployment.Write(15 * Scheduler.Second);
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

    private void Install() => Array.ForEach(Others, static host => host.Start());

    /// <summary>Its archive is deleted with it. Otherwise the first cluster would restore that, or wait.</summary>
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
        _first.Archive.Clear();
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

    private void ActWithoutArchive()
    {
        _first.ReachesArchive = false;
        FollowAdvice();
        _first.ReachesArchive = true;
        _healthy.Deployment.Write(ContactsDurable);
    }

    /// <summary>The member at that machine has all writes, and has run for a while since the volume was made.</summary>
    private void MountStray()
    {
        if (_random.Chance(0.5))
            _other.BackUp();

        Host[] sound = Array.FindAll(Hosts, static host => !host.Facts.IsStray && !host.Facts.Member.IsNone);
        if (!_other.Images.Any() || sound.Length <= (Hosts.Length / 2) + 1)
            return;

        _first.Calm();
        _healthy.Deployment.Write(ContactsDurable);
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
    }

    private void RestartAll() => Array.ForEach(Hosts, host => (_random.Chance(0.5) ? host.Crash : (Action)host.Restart)());

    private void Restart()
    {
        _random.Pick(Hosts).Restart();
        _random.Pick(Hosts).TakeLead();
    }

    private void RequireQuorum()
    {
        _first.Calm();
        if (!_first.RunUntil(() => _healthy.Deployment.Ready().Count(static host => !host.Facts.IsStray) > Hosts.Length / 2))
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
