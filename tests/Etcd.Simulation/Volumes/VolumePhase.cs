using Etcd.Server.Archive;
using Etcd.Server.Primitives;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.TestKit.Disk;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Founds a cluster, and draws a sequence of an operator's actions between writes, crashes and partitions. The next action often begins before
/// the last has taken effect. In the end, <see cref="RepairOperator"/> follows the members' advice.
/// </summary>
internal sealed class VolumePhase(VolumeCluster cluster)
{
    private const int CopyAddress = 101;

    private static readonly string[] Directories =
        [Host.DataDirectory, Host.MemberDirectory, Host.MemberDirectory + "/wal", Host.MemberDirectory + "/snap", Host.MemberDirectory + "/store"];

    private readonly SimRandom _random = cluster.Random;
    private readonly Deployment _deployment = new(cluster);
    private readonly List<Dictionary<Host, (SimDisk Disk, VolumeFacts Facts)>> _backups = [];

    public Deployment Deployment => _deployment;

    /// <summary>Every image that the operator has taken.</summary>
    public IEnumerable<KeyValuePair<Host, (SimDisk Disk, VolumeFacts Facts)>> Images => _backups.SelectMany(static backup => backup);

    private Host[] Hosts => _deployment.Hosts;

    private Action[] Routine => [Grow, Shrink, Restart, RestartBehindSlowLink, WipeOne, Elect, MakeUnreadable, Copy];

    private Action[] Mistakes => [Wipe, RollBack, RollBack, RollBackAll, RollBackGrowth, Force, Recover, Recover];

    /// <exception cref="SimulationFailure">A rule was violated.</exception>
    public void Run()
    {
        Action[] actions = _random.Chance(0.2) ? Routine : [.. Routine, Grow, Grow, .. Mistakes, .. Mistakes];
        try
        {
            _deployment.Found();
            for (int left = _random.Next(2, 7); left > 0; left--)
            {
                Take(_random.Pick(actions));
                if (left == 1 || _random.Chance(0.25))
                    new RepairOperator(cluster, _deployment).Run();
            }

            _deployment.RequireAllWrites();
        }
        finally
        {
            cluster.Hosts.ForEach(static host => host.HoldDown());
        }
    }

    /// <summary>Takes any one action.</summary>
    public void Act() => Take(_random.Pick<Action>([.. Routine, .. Mistakes, Force, Recover]));

    /// <summary>Takes an image of each volume.</summary>
    public void BackUp() => _backups.Add(Hosts.ToDictionary(static host => host, host =>
    {
        _deployment.Write(Duration(upToMs: 200));
        return host.TakeImage();
    }));

    private void Take(Action action)
    {
        if (_backups.Count == 0 || _random.Chance(0.5))
            BackUp();

        Churn(upToMs: 2000);
        cluster.Trace.Say("operator", action.Method.Name);

        cluster.MayHaveRivals |= Mistakes.Contains(action);
        action();
        Churn(upToMs: 5000);
    }

    private void Grow()
    {
        Host[] old = Hosts;
        if (_deployment.TryGrow(Math.Min(5, old.Length + _random.Pick([1, 2, 2]))))
            RollOut(old);
    }

    private void Shrink()
    {
        if (Hosts.Length > 1 && _deployment.TryShrink(_random.Next(1, Hosts.Length)))
            RollOut(Hosts);
    }

    /// <summary>Gives members the current list, and may stop halfway.</summary>
    private void RollOut(Host[] hosts)
    {
        foreach (Host host in hosts.TakeWhile(_ => _random.Chance(0.8)))
        {
            _deployment.Write(Duration(upToMs: 3000));
            _deployment.Update(host);
        }
    }

    private void Restart() => Array.ForEach(Some(), host => (_random.Chance(0.5) ? host.Crash : (Action)host.Restart)());

    /// <summary>What the last process has sent takes many seconds to reach one peer.</summary>
    private void RestartBehindSlowLink()
    {
        Host slow = _random.Pick(Hosts);
        slow.Lag = _random.NextInt64(25 * Scheduler.Second);
        _deployment.Write(Scheduler.Second);
        (_deployment.Leader ?? slow).Restart();
        _deployment.Write(slow.Lag);
        slow.Lag = 0;
    }

    /// <summary>A healthy cluster of three or more tolerates that, unless the member still lists only itself.</summary>
    private void WipeOne()
    {
        if (Hosts.Length <= 2 || !_deployment.BecomesHealthy())
            return;

        Host host = _random.Pick(Hosts);
        if (host.Flags.InitialCluster == cluster.ListOf(1))
            cluster.HasMistake = cluster.MayHaveRivals = true;

        host.Wipe();
    }

    /// <summary>One member misses more elections than a request has terms.</summary>
    private void Elect()
    {
        Host absent = _random.Pick(Hosts);
        absent.HoldDown();
        for (int i = 0; i < 150 && Hosts.Length > 2; i++)
        {
            Hosts[i % Hosts.Length].TakeLead();
            cluster.RunFor(50 * Scheduler.Millisecond);
        }

        absent.Start();
    }

    private void MakeUnreadable()
    {
        Host host = _random.Pick(Hosts);
        if (host.Process?.Serving is null)
            return;

        host.HoldDown();
        host.Unreadable = _random.Pick(Directories);
        host.Start();
        Churn(upToMs: 3000);
        host.Unreadable = null;
    }

    /// <summary>The copy has its own peer URL, its own list too, or the original's flags. Only with its own list may the original be down.</summary>
    private void Copy()
    {
        if (Hosts.Length == 1 || !_deployment.BecomesHealthy())
            return;

        Host original = _random.Pick(Hosts);
        string url = VolumeCluster.UrlAt(CopyAddress + Array.IndexOf(Hosts, original));
        var copy = new Host(cluster, "copy", url, original.Flags);
        (SimDisk disk, VolumeFacts facts) = original.TakeImage();
        if (_random.Chance(0.7))
            copy.Flags = copy.Flags with { InitialAdvertisePeerUrls = [EtcdUrl.Parse(url)] };

        if (!copy.HasOthersUrl && copy.Flags.AutoBootstrap && _random.Chance(0.5))
        {
            copy.Flags = copy.Flags with { InitialCluster = VolumeCluster.InitialClusterAt(CopyAddress, Hosts.Length) };
            original.HoldDown();
        }

        cluster.Hosts.Add(copy);
        copy.Mount(disk, facts with { IsCopy = true });
        copy.Start();
        cluster.Require("copy", () => copy.Process?.Serving is null ? copy.Advice.Length > 0 : throw new SimulationFailure("copy", "a copy serves clients"));
        copy.HoldDown();
        cluster.Hosts.Remove(copy);
        original.Start();
    }

    private void Wipe() => WhileOthersAreAway(Some(), static hosts => Array.ForEach(hosts, static host => host.Wipe()));

    private void RollBack() => WhileOthersAreAway(Some(), hosts => Mount(_random.Pick(_backups), hosts));

    /// <summary>The old members get their volumes from before the cluster grew, where they are a quorum by themselves.</summary>
    private void RollBackGrowth()
    {
        Host[] old = Hosts;
        BackUp();
        Grow();
        _deployment.BecomesHealthy();
        WhileOthersAreAway(old[..((old.Length / 2) + 1)], hosts => Mount(_backups[^1], hosts));
    }

    private void RollBackAll()
    {
        // Members learn their lineage within seconds, and writes are archived within one.
        bool hasProof = cluster.Flags.Archive.Name.Length > 0 && _deployment.BecomesHealthy() && !cluster.HasMistake && cluster.RunUntil(
            () => Hosts.All(static host => host.Process!.Serving!.ArchiveWriter!.Lineage is not null));
        BackUp();
        if (hasProof && _deployment.BecomesHealthy() && _deployment.Leader!.Facts.Log.Last is var last)
        {
            cluster.Require("archive", () => cluster.Archive.Keys.Any(name => LogChunkName.TryParse(Path.GetFileName(name), out LogChunkName piece) && piece.Last.Value >= last));
        }

        cluster.HasMistake = true;
        Mount(_backups[^1], Hosts);
        if (hasProof && cluster.RunUntil(() => _deployment.Ready().Length > 0, RepairOperator.ProofTime))
            throw new SimulationFailure("archive", "rolled-back members have acknowledged a write, although the archive has later ones");
    }

    /// <summary>The flag may stay set until the next rollout.</summary>
    private void Force() => WhileOthersAreAway([_random.Pick(Hosts)], hosts =>
    {
        hosts[0].Flags = hosts[0].Flags with { ForceNewCluster = true };
        hosts[0].Restart();
        Churn(upToMs: 9000);
        hosts[0].Flags = hosts[0].Flags with { ForceNewCluster = cluster.Flags.AutoBootstrap && _random.Chance(0.3) };
    });

    /// <summary>The members that were given up return afterwards, and restart while the recovered ones are down.</summary>
    private void Recover()
    {
        if (!cluster.Flags.AutoBootstrap)
            return;

        Host[] left = [.. Some().Take(Math.Max(1, Hosts.Length / 2))];
        WhileOthersAreAway(left, _ =>
        {
            if (_random.Chance(0.3))
                left[0].CrashSoon(operations: 150);

            _deployment.Recover(
                new() { Gone = [.. Hosts.Except(left).Select(static host => host.Name)], WithoutArchive = _random.Chance(0.3) },
                interruptAfter: _random.NextInt64(40 * Scheduler.Second));
        });
        Churn(upToMs: 3000);
        WhileOthersAreAway([.. Hosts.Except(left)], static returned => Array.ForEach(returned, static host => host.Restart()));
    }

    /// <summary>The others keep running, are down, or are cut off.</summary>
    private void WhileOthersAreAway(Host[] victims, Action<Host[]> mistake)
    {
        cluster.HasMistake = true;
        Host[] others = _random.Chance(0.3) ? [] : [.. Hosts.Except(victims)];
        Array.ForEach(others, _random.Chance(0.4) ? static host => host.IsolateFor(1000 * Scheduler.Second) : static host => host.HoldDown());
        mistake(victims);
        Churn(upToMs: 6000);
        foreach (Host other in others)
        {
            other.Reconnect();
            other.Start();
            _deployment.Write(Duration(upToMs: 2000));
        }
    }

    private void Mount(Dictionary<Host, (SimDisk Disk, VolumeFacts Facts)> backup, Host[] hosts)
    {
        hosts = Array.FindAll(hosts, backup.ContainsKey);
        Array.ForEach(hosts, static host => host.HoldDown());
        foreach (Host host in hosts)
        {
            _deployment.Write(Duration(upToMs: 1000));
            host.Mount(backup[host].Disk.Image(CrashKind.EverythingUnsynced), backup[host].Facts with { IsRolledBack = true });
            host.Start();
        }
    }

    /// <summary>Writes for a while, with crashes, short partitions and leadership transfers. They give the history several terms.</summary>
    public void Churn(long upToMs)
    {
        cluster.IsCalm = false;
        long duration = 1 + _random.NextInt64(upToMs * Scheduler.Millisecond);
        for (int faults = _random.Next(3); faults > 0; faults--)
        {
            Host target = _random.Pick(Hosts);
            cluster.Scheduler.After(_random.NextInt64(duration), _random.Next(4) switch
            {
                0 => target.Crash,
                1 => () => target.CrashSoon(operations: 60),
                2 => () => target.IsolateFor(Duration(upToMs: 4000)),
                _ => target.TakeLead,
            });
        }

        _deployment.Write(duration);
    }

    private Host[] Some() => [.. Hosts.OrderBy(_ => _random.Next()).Take(_random.Next(1, Hosts.Length + 1))];

    private long Duration(long upToMs) => _random.LogUniform(upToMs * Scheduler.Millisecond / 100, upToMs * Scheduler.Millisecond);
}
