using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.TestKit.Disk;
using Google.Protobuf;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Founds a cluster, writes to it, and rolls back, copies or locks a volume between crashes and elections. In the end, every member must
/// accept writes or have withdrawn. <see cref="ProofChecker"/> watches each process meanwhile.
/// </summary>
internal sealed class VolumePhase(VolumeCluster cluster)
{
    private const long SettlingTime = 60 * Scheduler.Second;
    private const long StreamTimeout = 5 * Scheduler.Second;
    private const int CopyAddress = 101;

    private static readonly VolumePath[] Faults =
    [
        VolumePath.OneRolledBack, VolumePath.OneRolledBack, VolumePath.OneRolledBack,
        VolumePath.MajorityRolledBack, VolumePath.MajorityRolledBack, VolumePath.MajorityRolledBack, VolumePath.MajorityRolledBack,
        VolumePath.MajorityRolledBack, VolumePath.MajorityRolledBack,
        VolumePath.CopyWithOwnUrl, VolumePath.CopyWithOwnCluster, VolumePath.CopyWithSameFlags, VolumePath.Unreadable, VolumePath.Unreadable,
    ];

    private static readonly string[] Directories =
        [Host.DataDirectory, Host.MemberDirectory, Host.MemberDirectory + "/wal", Host.MemberDirectory + "/snap", Host.MemberDirectory + "/store"];

    private readonly SimRandom _random = cluster.Random;
    private readonly Host[] _hosts = [.. cluster.Hosts];
    private int _writes;

    /// <exception cref="SimulationFailure">A rule was violated.</exception>
    public void Run()
    {
        try
        {
            Found();
            Churn(upToMs: 1000);
            Inject(DrawFault());
            Settle();
        }
        finally
        {
            cluster.Hosts.ForEach(static host => host.HoldDown());
        }
    }

    public void Found()
    {
        cluster.Trace.Say("", $"a cluster for volume faults is founded with{(_hosts[0].Flags.AutoBootstrap ? "" : "out")} --auto-bootstrap");
        Array.ForEach(_hosts, static host => host.Start());
        RunUntil("founding", () => Array.TrueForAll(_hosts, static host => host.Process is { IsServing: true }));
    }

    private VolumePath DrawFault()
    {
        // Without --auto-bootstrap, --initial-cluster means nothing to a member with data.
        VolumePath fault = _random.Pick(Faults);
        return fault == VolumePath.CopyWithOwnCluster && !_hosts[0].Flags.AutoBootstrap ? VolumePath.CopyWithOwnUrl : fault;
    }

    private void Inject(VolumePath fault)
    {
        Count(fault);
        Host[] shuffled = [.. _hosts.OrderBy(_ => _random.Next())];
        if (fault == VolumePath.OneRolledBack)
            RollBack(shuffled[..1], away: []);
        else if (fault == VolumePath.MajorityRolledBack)
            RollBackMajority(shuffled);
        else if (fault == VolumePath.Unreadable)
            MakeUnreadable(shuffled[0]);
        else
            Copy(shuffled[0], fault);
    }

    private void RollBackMajority(Host[] hosts)
    {
        int count = _random.Next((hosts.Length / 2) + 1, hosts.Length);
        RollBack(hosts[..count], away: _random.Chance(0.5) ? hosts[count..] : []);
    }

    /// <param name="victims">They return with earlier images, which need not be of the same time.</param>
    /// <param name="away">The survivors that are down or isolated meanwhile, and return later.</param>
    private void RollBack(Host[] victims, Host[] away)
    {
        List<(Host Host, SimDisk Disk, VolumeFacts Facts)> images = [];
        foreach (Host victim in victims)
        {
            (SimDisk disk, VolumeFacts facts) = victim.TakeImage();
            images.Add((victim, disk, facts with { IsRolledBack = true }));
            Write(Duration(upToMs: 200));
        }

        Churn(upToMs: 2500);
        Array.ForEach(victims, static victim => victim.HoldDown());
        bool staysUp = _random.Chance(0.4);
        Array.ForEach(away, staysUp ? Isolate : static survivor => survivor.HoldDown());
        cluster.HasRollback = true;
        Write(Duration(upToMs: 3000));
        foreach ((Host victim, SimDisk disk, VolumeFacts facts) in images)
        {
            victim.Mount(disk, facts);
            victim.Start();
            Write(Duration(upToMs: 200));
        }

        // The others may then diverge behind open streams, where only Raft's messages can show it.
        if (away.Length == 0 && victims.Length > 1 && _random.Chance(0.7))
            Array.ForEach([.. _hosts.Except(victims)], survivor => IsolateFor(survivor, _random.NextInt64(Scheduler.Second, StreamTimeout)));

        Churn(upToMs: 5000, away);
        foreach (Host survivor in away)
        {
            Reconnect(survivor);
            survivor.Start();
        }

        Churn(upToMs: 1000);
    }

    private void MakeUnreadable(Host host)
    {
        host.HoldDown();
        host.Unreadable = _random.Pick(Directories);
        host.Say("cannot read " + host.Unreadable);
        host.Start();
        Churn(upToMs: 3000, host);
        host.Unreadable = null;
    }

    private void Copy(Host original, VolumePath kind)
    {
        (SimDisk disk, VolumeFacts facts) = original.TakeImage();
        Write(Duration(upToMs: 500));

        // Only a copy in another deployment shows that by its flags alone. Otherwise the original must be there to tell them apart.
        RunUntil("connections", () => Array.TrueForAll(_hosts, IsConnected));
        if (kind == VolumePath.CopyWithOwnCluster && _random.Chance(0.5))
            original.HoldDown();

        string url = VolumeCluster.UrlAt(CopyAddress + Array.IndexOf(_hosts, original));
        var copy = new Host(cluster, "copy", url, kind == VolumePath.CopyWithSameFlags ? original.Flags : original.Flags with
        {
            InitialAdvertisePeerUrls = [EtcdUrl.Parse(url)],
            InitialCluster = kind == VolumePath.CopyWithOwnUrl
                ? original.Flags.InitialCluster
                : VolumeCluster.InitialClusterAt(CopyAddress, _hosts.Length),
        });
        cluster.Hosts.Add(copy);
        copy.Mount(disk, facts with { IsCopy = true });
        copy.Start();
        HostProcess process = copy.Process!;
        RunUntil("copy", () => process.Failure is not null);
        if (process.Member is { Serving.IsCompletedSuccessfully: true })
            throw new SimulationFailure("copy", "a copy has served clients before it stopped");

        copy.HoldDown();
        original.Start();
    }

    private bool IsConnected(Host host) => !host.IsIsolated && host.Process is { IsServing: true } up && up.Peers.ActivePeers == _hosts.Length - 1;

    /// <summary>Writes for a while, with crashes, short partitions and leadership transfers. They give the history several terms.</summary>
    private void Churn(long upToMs, params Host[] spared)
    {
        long duration = _random.NextInt64(upToMs * Scheduler.Millisecond);
        Host[] targets = [.. _hosts.Except(spared)];
        for (int faults = _random.Next(3); faults > 0; faults--)
        {
            Host target = _random.Pick(targets);
            cluster.Scheduler.After(_random.NextInt64(duration), _random.Next(3) switch
            {
                0 => target.Crash,
                1 => () => IsolateFor(target, Duration(upToMs: 4000)),
                _ => () => TakeLead(target),
            });
        }

        Write(duration);
    }

    private static void TakeLead(Host host)
    {
        if (host.Process is { IsServing: true, Member: { } member } process)
            process.Do(() => member.Node.TransferLeadershipAsync(member.MemberId, TimeSpan.FromSeconds(1)));
    }

    private static void Isolate(Host host)
    {
        host.Say("is isolated");
        host.IsIsolated = true;
    }

    /// <summary>Its streams survive, so nobody compares terms when it returns.</summary>
    private void IsolateFor(Host host, long duration)
    {
        if (host.IsIsolated)
            return;

        Isolate(host);
        cluster.Scheduler.After(duration, () => host.IsIsolated = false);
    }

    private void Reconnect(Host host)
    {
        host.Say("returns");
        host.IsIsolated = false;
        foreach (Host other in _hosts)
        {
            other.Process?.Peers?.CloseStreams(host);
            host.Process?.Peers?.CloseStreams(other);
        }
    }

    /// <summary>Waits until every member has committed a write or withdrawn, as far as a quorum and the members' records allow.</summary>
    private void Settle()
    {
        long began = cluster.Scheduler.Now;
        Dictionary<Host, (HostProcess? Process, Task? Response)> writes = [];
        bool HasWritten(Host host)
        {
            (HostProcess? process, Task? response) = writes.GetValueOrDefault(host);
            if (process != host.Process || response is null or { IsFaulted: true })
                writes[host] = (host.Process, response = Put(host));

            return response is { IsCompletedSuccessfully: true } && host.Process is { IsServing: true, Member.IsLearner: false };
        }

        bool IsSettled(Host host) => HasWritten(host)
            || host.Process is { IsWithdrawn: true, WaitsToRejoin: false }
            || (cluster.Scheduler.Now - began > 2 * StreamTimeout && IsStranded(host));

        RunUntil("settles", () => !HasQuorum() || _hosts.Count(IsSettled) == _hosts.Length);
        if (cluster.HasMixed)
            Count(VolumePath.MixedInGap);
        else if (!HasQuorum())
            Count(VolumePath.NoQuorumLeft);
        else if (_hosts.Any(host => !host.Process!.IsWithdrawn && !HasWritten(host)))
            Count(VolumePath.StrandedInGap);
        else if (cluster.HasRollback && cluster.Counts.Of(VolumePath.ProofKept) == 0)
            Count(VolumePath.CaughtUp);
    }

    private void Count(VolumePath path)
    {
        cluster.Count(path);
        cluster.Trace.Say("", $"{path}");
    }

    /// <summary>Whether a majority has another history, but too few of its members have the terms to show that.</summary>
    private bool IsStranded(Host host) =>
        2 * _hosts.Count(other => other.Facts.Log.Contradicts(host.Facts.Log)) > _hosts.Length
        && 2 * _hosts.Count(other => other.Process is { Member: not null } && other.Facts.Log.ProvablyContradicts(host.Facts.Log)) < _hosts.Length;

    /// <summary>Whether a majority has one history, and has not withdrawn.</summary>
    private bool HasQuorum()
    {
        Host[] left = Array.FindAll(_hosts, static host => host.Process is not { IsWithdrawn: true });
        return left.Any(one => 2 * left.Count(other => !other.Facts.Log.Contradicts(one.Facts.Log)) > _hosts.Length);
    }

    public void RunUntil(string rule, Func<bool> holds)
    {
        long began = cluster.Scheduler.Now;
        while (!cluster.HasMixed && !holds())
        {
            if (cluster.Scheduler.Now - began > SettlingTime)
                throw new SimulationFailure(rule, $"not within {SettlingTime / Scheduler.Second} s: {string.Join("; ", cluster.Hosts.Select(Describe))}");

            cluster.RunFor(50 * Scheduler.Millisecond);
        }
    }

    private static string Describe(Host host) => host.Name + host.Process switch
    {
        null => " down",
        { IsWithdrawn: true } => " withdrawn",
        { Member: null } => " starting",
        { Raft: var raft } => $" {raft.Id} {raft.Role} of term {raft.Term}, last {raft.LastIndex}, commit {raft.Committed}",
    };

    private long Duration(long upToMs) => _random.LogUniform(upToMs * Scheduler.Millisecond / 100, upToMs * Scheduler.Millisecond);

    public void Write(long duration)
    {
        long until = cluster.Scheduler.Now + duration;
        while (!cluster.HasMixed && cluster.Scheduler.Now < until)
        {
            _ = Put(_random.Pick(_hosts));
            cluster.RunFor(Math.Min(until - cluster.Scheduler.Now, Duration(upToMs: 600)));
        }
    }

    /// <returns>Null if the member accepts no clients.</returns>
    private Task? Put(Host host)
    {
        if (host.Process is not { IsServing: true, Member: { } member } process)
            return null;

        var put = new PutRequest { Key = ByteString.CopyFromUtf8($"k{++_writes % 4}"), Value = ByteString.CopyFromUtf8($"{_writes}") };
        Task? response = null;
        process.Do(() => response = member.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, put.ToByteArray())));
        return response;
    }
}
