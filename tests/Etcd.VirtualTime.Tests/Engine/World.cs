using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Etcd.Server.Hosting.Flags;
using Etcd.Testing.Time;
using Etcd.TestKit;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>
/// Members and clients on one thread and one timeline, without sockets. Whenever nothing can run, time jumps to the next timer. So waiting is free,
/// a busy machine changes nothing, and a seed fixes the whole run. One world exists at a time.
/// </summary>
public sealed class World : IAsyncDisposable, IThreadPoolWorkItem
{
    private const int TurnsBeforePause = 200;

    private static readonly TimeSpan LongestRun = TimeSpan.FromHours(3);

    private static World? s_current;

    private readonly List<VirtualMember> _members = [];
    private readonly Dictionary<int, VirtualPort> _ports = [];
    private readonly ITestContext _test = TestContext.Current;

    // All seeds share the test's token. Through it, a delay that nobody awaits any more would keep its world alive.
    private readonly CancellationTokenSource _delays = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
    private readonly int _seed;
    private ExceptionDispatchInfo? _failure;
    private int _turns;

    static World() => new Thread(Watch) { IsBackground = true }.UnsafeStart();

    private World(int seed, DateTimeOffset start)
    {
        (Random, Start, _seed) = (new Random(seed), start, seed);
        Clock = new VirtualProcess(this);
    }

    public Random Random { get; }

    public DateTimeOffset Start { get; }

    /// <summary>The true time, which the members and the test use.</summary>
    public VirtualProcess Clock { get; }

    /// <summary>A hash of the time and size of every message so far.</summary>
    public long Trace { get; private set; }

    /// <summary>How many messages have been sent.</summary>
    public int Messages { get; private set; }

    /// <summary>Added to each message between members.</summary>
    public TimeSpan PeerLatency { get; set; }

    internal TimerQueue Timers { get; } = new();

    public static async Task<World> StartAsync(int seed = 1, DateTimeOffset? start = null)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        World world = s_current = new World(seed, start ?? new DateTimeOffset(2030, 1, 1, 0, 0, 0, TimeSpan.Zero));
        Waiting.WaitingClock = world.Clock;
        world.After(LongestRun, static () => throw new TimeoutException($"The test still runs after {LongestRun} of virtual time."));
        world.Queue();
        return world;
    }

    public Task PassAsync(TimeSpan time) => Task.Delay(time, Clock, _delays.Token);

    public async ValueTask DisposeAsync()
    {
        try
        {
            foreach (VirtualMember member in _members)
                await member.KillAsync();
            // No work may be left for the next world.
            await Task.Delay(TimeSpan.FromMilliseconds(1), Clock).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        finally
        {
            s_current = null;
            _delays.Dispose();
        }

        _failure?.Throw();
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (s_current != this)
            return;
        if (ThreadPool.PendingWorkItemCount > 0)
        {
            // The pool takes from a blocked thread's queue only while the global one is empty.
            if (++_turns % TurnsBeforePause == 0)
                _ = Task.Delay(1).ContinueWith(_ => Queue(), TaskScheduler.Default);
            else
                Queue();
            return;
        }

        // First, because the timer's callback may block.
        _turns = 0;
        Queue();
        try
        {
            Timers.FireNext(Timers.Now + TimeSpan.TicksPerMinute);
        }
        catch (Exception e)
        {
            Fail(e);
        }
    }

    /// <summary>Starts a cluster, and waits until it serves.</summary>
    internal async Task<VirtualMember[]> StartClusterAsync(int size = 1, Func<ServerOptions, ServerOptions>? configure = null)
    {
        var cluster = new VirtualMember[size];
        for (int i = 0; i < size; i++)
            _members.Add(cluster[i] = new VirtualMember(this, cluster, configure ?? (static options => options)));
        await Task.WhenAll(cluster.Select(static member => member.StartAsync()));
        return cluster;
    }

    /// <summary>Fails the test for an error that nobody awaits.</summary>
    internal void Fail(Exception error)
    {
        _failure ??= ExceptionDispatchInfo.Capture(error);
        _test.CancelCurrentTest();
    }

    internal void Observe(Task task) =>
        task.ContinueWith(failed => Fail(failed.Exception!), CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);

    /// <summary>Opens another port of a member, with its own faults.</summary>
    internal VirtualPort NewPort(VirtualMember member) => _ports[_ports.Count + 1] = new VirtualPort(_ports.Count + 1, member);

    internal VirtualPort? PortAt(Uri address) => _ports.GetValueOrDefault(address.Port);

    internal ITimer After(TimeSpan delay, Action action) => Timers.Add(action, delay, Timeout.InfiniteTimeSpan);

    /// <summary>Runs an action after a network's latency: mostly below a millisecond, and sometimes long enough to be overtaken by a whole call.</summary>
    internal void Send(int bytes, Action arrive)
    {
        Messages++;
        Trace = unchecked((((Trace * 31) + Timers.Now) * 31) + bytes);
        After(TimeSpan.FromMicroseconds(Random.Next(100, Random.Next(20) == 0 ? 20_000 : 1000)), arrive);
    }

    // A blocked pool runs no timeout and no test runner, so only ending the process can report it.
    private static void Watch()
    {
        for ((World? World, long Now) last = default; ; Thread.Sleep(Patience))
        {
            World? world = Volatile.Read(ref s_current);
            long now = Math.Min(world?.Timers.Now ?? 0, LongestRun.Ticks);
            if (world is not null && last == (world, now) && !Debugger.IsAttached)
                Environment.FailFast($"{world._test.Test?.TestDisplayName} hangs with seed {world._seed}, at {TimeSpan.FromTicks(now)} of virtual time.");
            last = (world, now);
        }
    }

    private void Queue() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
}
