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
    // The machines of a second deployment, if it has other addresses than the first.
    private const int SecondAddress = 51;

    private readonly VolumeCluster _first;
    private readonly int _address = 1;
    private SimulationFailure? _failure;

    public VolumeCluster(SimRandom random, TextWriter? trace, VolumeMutation mutation, int? members = null)
    {
        (_first, Scheduler, Archive, Random, Mutation, Restores) = (this, new(), [], random, mutation, new());
        Trace = new Trace(Scheduler, trace);
        FirstSize = members ?? random.Pick<int>(mutation is BystanderMutation ? [1, 3, 3, 3, 3, 5] : [1, 1, 3, 3, 3, 5]);
        bool isAuto = random.Chance(0.75), archives = members is null && random.Chance(mutation is BystanderMutation ? 0.75 : 0.5);
        Flags = new ServerOptions
        {
            DataDir = Host.DataDirectory,
            InitialCluster = ListOf(FirstSize),
            AutoBootstrap = isAuto,
            Archive = new(archives ? "/archive" : "", ""),
            StrictReconfigCheck = false,
            PreVote = !random.Chance(0.15),
            SnapshotCount = random.Pick([5, 25, 10_000]),
            SnapshotCatchUpEntries = random.Pick([2, 10, 5000]),
            MaxWals = 1,
        };
        AddHosts();
    }

    /// <summary>A second deployment with the first one's flags. Only the rules "serving" and "restore" apply to it.</summary>
    /// <param name="first">The first deployment.</param>
    /// <param name="sharesNetwork">Whether it has other addresses in the same network. If not, it has the same addresses in another one.</param>
    /// <param name="sharesArchive">Whether it keeps the value of --archive.</param>
    public VolumeCluster(VolumeCluster first, bool sharesNetwork, bool sharesArchive)
    {
        (_first, Scheduler, Archive, Random, Mutation) = (first, first.Scheduler, first.Archive, first.Random, first.Mutation);
        (Trace, FirstSize, Restores, HasMistake) = (first.Trace, first.FirstSize, first.Restores, true);
        if (sharesNetwork)
            (_address, Neighbor, first.Neighbor) = (SecondAddress, first, this);

        Flags = first.Flags with
        {
            InitialCluster = ListOf(FirstSize),
            Archive = sharesArchive || first.Flags.Archive.Name.Length == 0 ? first.Flags.Archive : new("/second", ""),
        };
        AddHosts();
    }

    public Scheduler Scheduler { get; }

    public SimRandom Random { get; }

    public Trace Trace { get; }

    public VolumeMutation Mutation { get; }

    /// <summary>The members' machines, and that of a copy.</summary>
    public List<Host> Hosts { get; } = [];

    public PathCounts<VolumePath> Counts { get; private set; }

    /// <summary>The flags that all members start with.</summary>
    public ServerOptions Flags { get; }

    public int FirstSize { get; }

    public Dictionary<string, byte[]> Archive { get; }

    public bool ReachesArchive { get; set; } = true;

    public RestoreChecker Restores { get; }

    /// <summary>How far the clocks of the processes that start from now on are ahead.</summary>
    public long ClockOffset { get; set; }

    /// <summary>Called with the name of each object that its machines write.</summary>
    public Action<string>? OnArchived { get; set; }

    public bool IsSecond => _first != this;

    /// <summary>The other deployment in its network; null for none.</summary>
    public VolumeCluster? Neighbor { get; private set; }

    /// <summary>The first rule that was broken.</summary>
    public SimulationFailure? Failure => _first._failure;

    /// <summary>The members that the operator has removed.</summary>
    public HashSet<MemberId> Removed { get; } = [];

    /// <summary>Whether the operator has lost, rolled back or overruled data.</summary>
    public bool HasMistake { get; set; }

    /// <summary>Whether a second deployment may give its members a reason to wait.</summary>
    public bool MayWait { get; set; }

    /// <summary>Whether it may have two histories that both have a quorum.</summary>
    public bool MayHaveRivals { get; set; }

    /// <summary>Whether nothing crashes, and no request is late.</summary>
    public bool IsCalm { get; set; }

    /// <summary>An IP address needs no name resolution. These are reserved for documentation (RFC 5737).</summary>
    public static string UrlAt(int address) => $"http://192.0.2.{address}:2380";

    public static string InitialClusterAt(int firstAddress, int size) =>
        string.Join(',', Enumerable.Range(0, size).Select(i => $"v{i + 1}={UrlAt(firstAddress + i)}"));

    /// <summary>The value of --initial-cluster for its first machines.</summary>
    public string ListOf(int size) => InitialClusterAt(_address, size);

    public Host? HostAt(string url) => Hosts.Concat(Neighbor?.Hosts ?? []).FirstOrDefault(host => host.Url == url);

    public void Count(VolumePath path) => _first.Counts = _first.Counts.With(path);

    /// <summary>Ends the run after this event. A member would catch an exception, and take it for its own failure.</summary>
    public void Fail(SimulationFailure failure) => _failure ??= failure;

    /// <summary>As <see cref="Fail"/>, for a rule that also applies to a second deployment.</summary>
    public void FailRun(SimulationFailure failure) => _first.Fail(failure);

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
        while (Failure is null && Scheduler.RunNext(until))
        {
        }

        if (Failure is not null)
            throw Failure;
    }

    /// <summary>Carries a request or a response to the machine at a URL. Each has its own connection, so some come late and out of order.</summary>
    public void Carry(Host from, string url, Action lost, Action<Host> arrived)
    {
        if (HostAt(url) is not { } to || from.IsIsolated || to.IsIsolated)
        {
            Scheduler.After(200 * Scheduler.Millisecond, lost);
            return;
        }

        Scheduler.After(!IsCalm && Random.Chance(0.02) ? Random.NextInt64(3 * Scheduler.Second) : Latency(), () => arrived(to));
    }

    public long Latency() => Random.LogUniform(50 * Scheduler.Microsecond, 10 * Scheduler.Millisecond);

    private void AddHosts() => Hosts.AddRange(Enumerable.Range(0, 5).Select(i => new Host(
        this, $"v{i + 1}", UrlAt(_address + i), Flags with { Name = $"v{i + 1}", InitialAdvertisePeerUrls = [EtcdUrl.Parse(UrlAt(_address + i))] })));
}
