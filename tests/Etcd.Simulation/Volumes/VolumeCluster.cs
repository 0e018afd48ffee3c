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
        int size = members ?? random.Pick([3, 3, 3, 5]);
        var flags = new ServerOptions
        {
            DataDir = Host.DataDirectory,
            InitialCluster = InitialClusterAt(1, size),
            AutoBootstrap = random.Chance(0.6),
            PreVote = !random.Chance(0.15),
            SnapshotCount = random.Pick([5, 25, 10_000]),
            SnapshotCatchUpEntries = random.Pick([2, 10, 5000]),
            MaxWals = 1,
        };
        for (int i = 1; i <= size; i++)
            Hosts.Add(new Host(this, $"v{i}", UrlAt(i), flags with { Name = $"v{i}", InitialAdvertisePeerUrls = [EtcdUrl.Parse(UrlAt(i))] }));
    }

    public Scheduler Scheduler { get; } = new();

    public SimRandom Random { get; }

    public Trace Trace { get; }

    public VolumeMutation Mutation { get; }

    /// <summary>The members' machines, and that of a copy.</summary>
    public List<Host> Hosts { get; } = [];

    public PathCounts<VolumePath> Counts { get; private set; }

    public bool HasRollback { get; set; }

    /// <summary>Whether a member has taken entries of another history, without proof. No rule holds from then on.</summary>
    public bool HasMixed { get; set; }

    /// <summary>An IP address needs no name resolution. These are reserved for documentation (RFC 5737).</summary>
    public static string UrlAt(int address) => $"http://192.0.2.{address}:2380";

    public static string InitialClusterAt(int firstAddress, int size) =>
        string.Join(',', Enumerable.Range(0, size).Select(i => $"v{i + 1}={UrlAt(firstAddress + i)}"));

    public void Count(VolumePath path) => Counts = Counts.With(path);

    /// <summary>Ends the run after this event. A member would catch an exception, and take it for its own failure.</summary>
    public void Fail(SimulationFailure failure)
    {
        if (!HasMixed)
            _failure ??= failure;
    }

    public void RunFor(long ticks)
    {
        long until = Scheduler.Now + ticks;
        while (_failure is null && !HasMixed && Scheduler.RunNext(until))
        {
        }

        if (_failure is not null)
            throw _failure;
    }

    /// <summary>Carries a packet to the machine at a URL. Packets reach a machine in the order in which they were sent.</summary>
    public void Carry(Host from, string url, Action lost, Action<Host> arrived)
    {
        if (Hosts.Find(host => host.Url == url) is not { } to || from.IsIsolated || to.IsIsolated)
        {
            Scheduler.After(200 * Scheduler.Millisecond, lost);
            return;
        }

        to.LastArrival = Math.Max(to.LastArrival, Scheduler.Now + Random.LogUniform(50 * Scheduler.Microsecond, 10 * Scheduler.Millisecond));
        Scheduler.At(to.LastArrival, () => arrived(to));
    }
}
