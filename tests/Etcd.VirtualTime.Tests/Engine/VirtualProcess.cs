using Etcd.Client;
using Etcd.Protocol.Testing;
using Etcd.Testing.Time;
using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>The clock of one process in a <see cref="World"/>. A client that has it also uses the world's network.</summary>
public sealed class VirtualProcess(World world) : TimeProvider, IControlledClock
{
    private readonly List<Action> _postponed = [];

    public World World => world;

    /// <summary>The error of its wall clock.</summary>
    public TimeSpan Skew { get; set; }

    public Link Link { get; set; }

    public bool IsPaused { get; private set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    TimeProvider IControlledClock.Network => this;

    Random IControlledClock.Random => world.Random;

    // A machine has been up for a while, and code may take zero for "never".
    public override long GetTimestamp() => TimeSpan.TicksPerDay + world.Timers.Now;

    public override DateTimeOffset GetUtcNow() => world.Start.AddTicks(world.Timers.Now) + Skew;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        Action elapsed = TimerQueue.InContext(callback, state);
        return world.Timers.Add(() => Run(elapsed), dueTime, period);
    }

    /// <summary>As with SIGSTOP: its clock goes on, while its timers and messages wait.</summary>
    public void Pause() => IsPaused = true;

    public void Resume()
    {
        IsPaused = false;
        _postponed.ForEach(action => world.After(TimeSpan.FromTicks(world.Random.Next(1000)), () => Run(action)));
        _postponed.Clear();
    }

    public EtcdClient NewClient(string connectionString)
    {
        var options = EtcdClientOptions.Parse(connectionString);
        options.TimeProvider = this;
        return new EtcdClient(options);
    }

    /// <summary>Makes this the clock of an application, and of its clients.</summary>
    public IServiceCollection AddTo(IServiceCollection services) => services.AddSingleton<TimeProvider>(this).AddSingleton<IControlledClock>(this);

    CallInvoker IControlledClock.Connect(EndpointLink link, CallInvoker sockets) => new VirtualInvoker(this, link);

    void IControlledClock.BeforeBlocking(Task task) => SerialPool.Block(task);

    internal void Run(Action action)
    {
        if (!IsPaused)
            action();
        else if (!_postponed.Contains(action))
            _postponed.Add(action);
    }
}
