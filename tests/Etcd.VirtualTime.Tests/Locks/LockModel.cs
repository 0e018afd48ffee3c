using Etcd.Client;

namespace Etcd.VirtualTime.Tests.Locks;

/// <summary>
/// Processes with slow links and cold starts try locks of every kind, with short timeouts, while their connections stall. Each round has a lock of
/// its own. It is free, or held by another caller, and a lock with a longer name may be held beside it.
/// </summary>
internal sealed class LockModel(World world, VirtualMember member)
{
    private const int Rounds = 12;

    // At most: the session, a position, two attempts to create the key, and two reads.
    private const int RoundTripsMax = 8;

    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Jitter = TimeSpan.FromMilliseconds(200);
    private static readonly int[] TimeoutsMilliseconds = [0, 1, 50, 250, 1000];
    private static readonly int[] StallsMilliseconds = [0, 0, 0, 300, 1500, 4000];

    private readonly Random _random = world.Random;
    private readonly Dictionary<string, int> _counts = [];

    public enum Kind
    {
        Mutex,
        Read,
        Write,
        Semaphore,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<ModelRun> RunAsync(int seed)
    {
        await using World world = await World.StartAsync(seed);
        var model = new LockModel(world, (await world.StartClusterAsync())[0]);
        await model.RunAsync();
        return new(world.Trace, model._counts);
    }

    public static ValueTask<EtcdLock?> TryAsync(IEtcdLocks locks, Kind kind, string name, TimeSpan timeout) => kind switch
    {
        Kind.Mutex => locks.TryAcquireAsync(name, timeout, Token),
        Kind.Read => locks.TryAcquireReadAsync(name, timeout, Token),
        Kind.Write => locks.TryAcquireWriteAsync(name, timeout, Token),
        _ => locks.TryAcquireSemaphoreAsync(name, 1, timeout, Token),
    };

    private async Task RunAsync()
    {
        await using EtcdClient client = world.Clock.NewClient(member.Url);
        await using var others = new EtcdLocks(client);
        for (int round = 0; round < Rounds; round++)
        {
            var link = new Link(TimeSpan.FromMilliseconds(_random.Next(4) * 40), TimeSpan.FromMilliseconds(_random.Next(3) * 400));
            await using var process = new Process(world, world.NewPort(member), link);
            await RunRoundAsync(process, others, $"lock{round}");
        }
    }

    private async Task RunRoundAsync(Process process, EtcdLocks others, string name)
    {
        var kind = (Kind)_random.Next(4);
        var timeout = TimeSpan.FromMilliseconds(TimeoutsMilliseconds[_random.Next(TimeoutsMilliseconds.Length)]);
        var stall = TimeSpan.FromMilliseconds(StallsMilliseconds[_random.Next(StallsMilliseconds.Length)]);
        bool isHeld = _random.Next(4) == 0;
        EtcdLocks holder = _random.Next(2) == 0 ? others : process.Locks;
        await using EtcdLock? beside = _random.Next(3) == 0 ? await others.AcquireAsync(name + "/17", Token) : null;
        await using EtcdLock? held = isHeld ? await TryAsync(holder, kind == Kind.Read ? Kind.Write : kind, name, Timeout.InfiniteTimeSpan) : null;

        // The store has freed the lock, but the process has yet to hear of it.
        bool isReleasing = !isHeld && _random.Next(3) == 0;
        EtcdLock? earlier = isReleasing ? await TryAsync(process.Locks, kind, name, Timeout.InfiniteTimeSpan) : null;
        Task stalling = process.StallAsync(stall);
        if (earlier is not null)
            await earlier.DisposeAsync();

        long started = world.Clock.GetTimestamp();
        (EtcdLock? taken, bool isOutage) = await process.TryAsync(kind, name, timeout);
        TimeSpan took = world.Clock.GetElapsedTime(started);

        string what = $"{kind}, timeout {timeout}, stall {stall}, {process.Link}, held: {isHeld}, releasing: {isReleasing}, took {took}";
        TimeSpan needed = stall + process.Link.ColdStart + (2 * RoundTripsMax * process.Link.Latency) + Jitter;
        Assert.False(taken is null && !isOutage && !isHeld, $"A free lock was reported as taken: {what}");
        Assert.False(taken is not null && isHeld, $"A lock has two holders: {what}");
        Assert.False(isOutage && (timeout == TimeSpan.Zero || needed < timeout + Grace - (isHeld ? Grace / 4 : default)), $"A slow cluster was reported as an outage: {what}");
        Assert.False(timeout != TimeSpan.Zero && took > timeout + Grace + TimeSpan.FromMilliseconds(1), $"It returned too late: {what}");
        Count(isOutage ? "outages" : taken is null ? "refusals" : took > timeout && timeout != TimeSpan.Zero ? "late locks" : "other locks");
        if (isReleasing && stall > TimeSpan.FromSeconds(1))
            Count("slow releases");

        await stalling;
        if (taken is not null)
            await taken.DisposeAsync();
    }

    private void Count(string what) => _counts[what] = _counts.GetValueOrDefault(what) + 1;

    private sealed class Process : IAsyncDisposable
    {
        private readonly World _world;
        private readonly VirtualPort _port;
        private readonly EtcdClient _client;

        public Process(World world, VirtualPort port, Link link)
        {
            (_world, _port, Link) = (world, port, link);
            _client = new EtcdClient(new EtcdClientOptions { Endpoints = { port.Url }, TimeProvider = new VirtualProcess(world) { Link = link } });
            Locks = new EtcdLocks(_client);
        }

        public Link Link { get; }

        public EtcdLocks Locks { get; }

        /// <summary>Holds back only responses, so that a release still reaches the store.</summary>
        public async Task StallAsync(TimeSpan time)
        {
            _port.Hold(TestKit.Network.ProxyDirection.ToClient);
            await _world.PassAsync(time);
            _port.Release();
        }

        public async Task<(EtcdLock? Taken, bool IsOutage)> TryAsync(Kind kind, string name, TimeSpan timeout)
        {
            try
            {
                return (await LockModel.TryAsync(Locks, kind, name, timeout), false);
            }
            catch (EtcdUnavailableException)
            {
                return (null, true);
            }
        }

        public async ValueTask DisposeAsync()
        {
            await Locks.DisposeAsync();
            await _client.DisposeAsync();
        }
    }
}
