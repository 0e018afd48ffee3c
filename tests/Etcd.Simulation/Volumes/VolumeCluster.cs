using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Mutations;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// A cluster whose members start from their flags, and find each other by URL. That lets two processes have one ID, and lets a log go back,
/// which <see cref="Members.SimCluster"/> and its checkers rule out.
/// </summary>
internal sealed class VolumeCluster
{
    private SimulationFailure? _failure;

    public VolumeCluster(SimRandom random, TextWriter? trace, VolumeMutation mutation, int? members = null)
    {
        Random = random;
        Mutation = mutation;
        Trace = new Trace(Scheduler, trace);
        FirstSize = members ?? random.Pick([1, 1, 3, 3, 3, 5]);
        bool isAuto = random.Chance(0.75), archives = members is null && random.Chance(0.5);
        Flags = new ServerOptions
        {
            DataDir = Host.DataDirectory,
            InitialCluster = InitialClusterAt(1, FirstSize),
            AutoBootstrap = isAuto,
            Archive = new(archives ? "/archive" : "", ""),
            AutoRestore = isAuto && archives && random.Chance(0.5),
            StrictReconfigCheck = false,
            PreVote = !random.Chance(0.15),
            SnapshotCount = random.Pick([5, 25, 10_000]),
            SnapshotCatchUpEntries = random.Pick([2, 10, 5000]),
            MaxWals = 1,
        };
        for (int i = 1; i <= 5; i++)
            Hosts.Add(new Host(this, $"v{i}", UrlAt(i), Flags with { Name = $"v{i}", InitialAdvertisePeerUrls = [EtcdUrl.Parse(UrlAt(i))] }));
    }

    public Scheduler Scheduler { get; } = new();

    public SimRandom Random { get; }

    public Trace Trace { get; }

    public VolumeMutation Mutation { get; }

    /// <summary>The members' machines, and that of a copy.</summary>
    public List<Host> Hosts { get; } = [];

    public PathCounts<VolumePath> Counts { get; private set; }

    /// <summary>The flags that all members start with.</summary>
    public ServerOptions Flags { get; }

    public int FirstSize { get; }

    public Dictionary<string, byte[]> Archive { get; } = [];

    /// <summary>The members that the operator has removed.</summary>
    public HashSet<MemberId> Removed { get; } = [];

    /// <summary>Whether the operator has lost, rolled back or overruled data.</summary>
    public bool HasMistake { get; set; }

    /// <summary>Whether nothing crashes, and no request is late.</summary>
    public bool IsCalm { get; set; }

    /// <summary>An IP address needs no name resolution. These are reserved for documentation (RFC 5737).</summary>
    public static string UrlAt(int address) => $"http://192.0.2.{address}:2380";

    public static string InitialClusterAt(int firstAddress, int size) =>
        string.Join(',', Enumerable.Range(0, size).Select(i => $"v{i + 1}={UrlAt(firstAddress + i)}"));

    public void Count(VolumePath path) => Counts = Counts.With(path);

    /// <summary>Ends the run after this event. A member would catch an exception, and take it for its own failure.</summary>
    public void Fail(SimulationFailure failure) => _failure ??= failure;

    public void Calm()
    {
        IsCalm = true;
        foreach (Host host in Hosts)
        {
            host.Reconnect();
            host.Disk.CrashAtOperation = 0;
        }
    }

    public string Describe() => string.Join("; ", Hosts.Select(static host => host.Name + host.Process switch
    {
        null => " down",
        { Running.Raft: { } raft } => $" {raft.Id} {raft.Role} of term {raft.Term}, last {raft.LastIndex}, commit {raft.Committed}",
        var idle => $" {idle.Status.State}",
    }));

    public void Require(string rule, Func<bool> holds)
    {
        if (!RunUntil(holds))
            throw new SimulationFailure(rule, $"not within a minute: {Describe()}");
    }

    public bool RunUntil(Func<bool> holds, long limit = 60 * Scheduler.Second)
    {
        for (long began = Scheduler.Now; !holds(); RunFor(50 * Scheduler.Millisecond))
        {
            if (Scheduler.Now - began > limit)
                return false;
        }

        return true;
    }

    public void RunFor(long ticks)
    {
        long until = Scheduler.Now + ticks;
        while (_failure is null && Scheduler.RunNext(until))
        {
        }

        if (_failure is not null)
            throw _failure;
    }

    /// <summary>Carries a request or a response to the machine at a URL. Each has its own connection, so some come late and out of order.</summary>
    public void Carry(Host from, string url, Action lost, Action<Host> arrived)
    {
        if (Hosts.Find(host => host.Url == url) is not { } to || from.IsIsolated || to.IsIsolated)
        {
            Scheduler.After(200 * Scheduler.Millisecond, lost);
            return;
        }

        Scheduler.After(!IsCalm && Random.Chance(0.02) ? Random.NextInt64(3 * Scheduler.Second) : Latency(), () => arrived(to));
    }

    public long Latency() => Random.LogUniform(50 * Scheduler.Microsecond, 10 * Scheduler.Millisecond);
}
