using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Work;

/// <summary>
/// Instances with the real SDK share partitions and a schedule on a real member, around a change of daylight saving time. All clocks are fake and
/// skewed. Instances are killed, paused, cut off and redeployed, and the store is restored and compacted. A paused instance has a frozen clock and
/// connection. <see cref="WorkLedger"/> judges what their services see.
/// </summary>
internal sealed class WorkModel : IAsyncDisposable
{
    private const int Faults = 10;
    private const int InstancesMax = 4;

    // A TTL for dead leases to expire, half of one until adoption, and one for a missed occurrence. The rest is for a machine so busy that sessions
    // are lost while the first ticks rush by.
    private const int RecoveryTicks = 5 * 6;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Tick = TimeToLive / 6;
    private static readonly string[] Expressions = ["* * * * *", "*/30 * * * * *", "0-2,57-59 1-3 * * *"];

    private readonly Random _random;
    private readonly FakeTimeProvider _clock;
    private readonly List<Node> _nodes = [];
    private readonly List<Node> _everStarted = [];
    private readonly List<string> _history = [];
    private readonly WorkLedger _ledger = new();
    private readonly int _partitions;
    private readonly Action<EtcdScheduleOptions> _policies;
    private InProcessMember _member = null!;
    private EtcdClient _operator = null!;
    private (byte[] Bytes, long Revision)? _snapshot;
    private string _expression;

    private WorkModel(int seed)
    {
        _random = new Random(seed);
        DateTimeOffset change = _random.Next(2) == 0 ? new(2030, 3, 31, 1, 0, 0, TimeSpan.Zero) : new(2030, 10, 27, 1, 0, 0, TimeSpan.Zero);
        _clock = new FakeTimeProvider(change.AddSeconds(-_random.Next(30, 180)));
        _partitions = _random.Next(1, 13);
        _expression = Expressions[_random.Next(Expressions.Length)];
        (int missed, int overlap, int interruption) = (_random.Next(2), _random.Next(3), _random.Next(2));
        _policies = options => (options.Missed, options.Overlap, options.Interruption) =
            ((EtcdMissedPolicy)missed, (EtcdOverlapPolicy)overlap, (EtcdInterruptionPolicy)interruption);
        _ledger.AllowsOverlap = (EtcdOverlapPolicy)overlap == EtcdOverlapPolicy.Allow;
    }

    private enum Fault
    {
        Start,
        Kill,
        Pause,
        CutOff,
        Heal,
        Deploy,
        Restore,
        Compact,
        Trigger,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <returns>How often each thing happened.</returns>
    public static async Task<IReadOnlyDictionary<string, int>> RunAsync(int seed)
    {
        await using var model = new WorkModel(seed);
        try
        {
            await model.RunAsync();
        }
        catch (Exception e) when (!Token.IsCancellationRequested)
        {
            IEnumerable<string> logs = model._nodes.SelectMany(static node => node.Instance.Logged.Messages.TakeLast(8).Select(m => $"{node.Instance.Name}: {m}"));
            Assert.Fail($"seed {seed}: {string.Join(", ", model._history)}\n{e}\n{string.Join('\n', logs)}");
        }

        return model._ledger.Counts;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Node node in _everStarted)
            await node.DisposeAsync();
        await _operator.DisposeAsync();
        await _member.DisposeAsync();
    }

    private async Task RunAsync()
    {
        _member = await InProcessMember.StartAsync(clock: _clock);
        _operator = new EtcdClient($"Endpoints={_member.Url};Timeout=00:02:00;ConnectTimeout=00:02:00");
        for (int i = _random.Next(1, 4); i > 0; i--)
            await StartAsync();
        await RecoverAsync("start", static () => ValueTask.FromResult(true));

        for (int i = 0; i < Faults; i++)
        {
            var fault = (Fault)_random.Next((int)Fault.Trigger + 1);
            int ticks = _random.Next(4) == 0 ? 7 : _random.Next(3);
            _history.Add($"{fault}+{ticks}");
            _ledger.Count(fault.ToString());
            await InjectAsync(fault, _nodes[_random.Next(_nodes.Count)]);
            if (_snapshot is null && _random.Next(2) == 0)
                await SaveAsync();
            for (; ticks > 0; ticks--)
                await TickAsync(TimeSpan.FromMilliseconds(5));
        }

        _nodes.ForEach(Heal);
        await _ledger.CheckFencesAsync(_operator, Token);
        await RecoverAsync("ownership", static () => ValueTask.FromResult(true));
        DateTimeOffset since = _clock.GetUtcNow() - TimeToLive;
        // The last expression has no occurrence for most of the day.
        await RecoverAsync("schedule", async () => (await _operator.GetScheduleAsync("job", Token))?.NextRun > since
            && (_expression == Expressions[^1] || _ledger.HasRunSince(since + TimeToLive)));
        _ledger.CheckOccurrences();
    }

    private async Task InjectAsync(Fault fault, Node node)
    {
        switch (fault)
        {
            case Fault.Start when _nodes.Count < InstancesMax:
                await StartAsync();
                break;
            case Fault.Kill:
                _nodes.Remove(node);
                await node.DisposeAsync();
                if (_nodes is [])
                    await StartAsync();
                break;
            case Fault.Pause:
                node.IsPaused = true;
                node.Proxy.Hold(ProxyDirection.Both);
                break;
            case Fault.CutOff:
                node.Proxy.Hold(ProxyDirection.Both);
                break;
            case Fault.Heal:
                _nodes.ForEach(Heal);
                break;
            case Fault.Deploy:
                await DeployAsync();
                break;
            case Fault.Restore:
                await RestoreAsync();
                break;
            case Fault.Compact:
                await _operator.Kv.CompactAsync((await _operator.Kv.PutAsync("compacted", "", null, Token)).Revision, null, Token);
                _nodes.ForEach(static node => node.Proxy.Reset());
                break;
            case Fault.Trigger:
                await _operator.TriggerScheduleAsync("job", Token);
                break;
        }
    }

    private async Task StartAsync()
    {
        var skew = TimeSpan.FromSeconds(_random.Next(-20, 21));
        var clock = new FakeTimeProvider(_clock.GetUtcNow() + skew);
        var proxy = FaultProxy.Start(_member.Url);
        var client = new EtcdClient(new EtcdClientOptions { Endpoints = { proxy.Url }, TimeProvider = clock });
        string name = $"i{_everStarted.Count}";
        var instance = new WorkInstance(name, client, clock, services =>
        {
            services.AddEtcdPartitions("work", _partitions, Configure).AddPartitionService<WorkInstance.Service>();
            services.AddEtcdSchedule<WorkInstance.Job>("job", _expression, ScheduleSuite.Berlin, _policies + Configure);
        });
        var node = new Node(instance, proxy, skew);
        var duration = TimeSpan.FromSeconds(_random.Next(3) * 20);
        instance.Serve = (partition, stopping) => _ledger.ServeAsync(partition, () => node.IsPaused || node.IsDead, stopping);
        instance.Run = (occurrence, stopping) =>
        {
            _ledger.Ran(occurrence, _clock.GetUtcNow());
            return Task.Delay(duration, clock, stopping);
        };
        _nodes.Add(node);
        _everStarted.Add(node);
        await instance.StartAsync();

        void Configure(EtcdWorkOptions options) => (options.Instance, options.TimeToLive) = (name, TimeToLive);
    }

    // An instance that cannot finish its shutdown within a tick is killed, as by an orchestrator.
    private async Task DeployAsync()
    {
        _expression = Expressions[_random.Next(Expressions.Length)];
        foreach (Node old in _nodes.ToArray())
        {
            await StartAsync();
            Task stopped = old.IsPaused ? Task.CompletedTask : old.Instance.StopAsync();
            await TickAsync(TimeSpan.FromMilliseconds(5));
            await stopped.WaitAsync(TimeSpan.FromMilliseconds(50), Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _nodes.Remove(old);
            await old.DisposeAsync();
        }
    }

    private async Task SaveAsync()
    {
        long revision = (await _operator.Kv.PutAsync("saved", "", null, Token)).Revision;
        await using EtcdSnapshotStream snapshot = await _operator.Maintenance.SnapshotAsync(cancellationToken: Token);
        using var bytes = new MemoryStream();
        await snapshot.CopyToAsync(bytes, Token);
        _snapshot = (bytes.ToArray(), revision);
    }

    private async Task RestoreAsync()
    {
        if (_snapshot is not var (bytes, revision))
            return;
        using var snapshot = new MemoryStream(bytes);
        await using EtcdPreparedRestore prepared = await _operator.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        _ledger.Rewound(revision, (await prepared.SwitchKeepingLeasesAsync(cancellationToken: Token)).Revision);
        _snapshot = null;
    }

    private void Heal(Node node)
    {
        node.Instance.Clock.SetUtcNow(_clock.GetUtcNow() + node.Skew);
        node.IsPaused = false;
        node.Proxy.Release();
    }

    // The instances' clocks go first: the SDK promises nothing if the member's runs faster by more than its margin.
    private async Task TickAsync(TimeSpan realTime)
    {
        foreach (Node node in _nodes.Where(static node => !node.IsPaused))
            node.Instance.Clock.Advance(Tick);
        _clock.Advance(Tick);
        await Task.Delay(realTime, Token);
        await _ledger.CheckFencesAsync(_operator, Token);
    }

    /// <summary>Requires that all partitions are served within a bound of fake time. Each tick waits longer, so a busy machine catches up.</summary>
    private async Task RecoverAsync(string what, Func<ValueTask<bool>> also)
    {
        for (int tick = 0; tick <= RecoveryTicks; tick++)
        {
            for (int look = 0; look < Math.Min(400, Math.Pow(1.4, tick)); look++)
            {
                IEnumerable<EtcdPartition> owned = _nodes.SelectMany(static node => node.Instance.Owned);
                if ((await _ledger.CheckFencesAsync(_operator, Token)).Intersect(owned).Count() == _partitions && await also())
                {
                    _ledger.Count($"{what} within {(tick + 5) / 6} TTLs");
                    return;
                }

                await Task.Delay(15, Token);
            }

            await TickAsync(TimeSpan.Zero);
        }

        Assert.Fail($"no {what} within {Tick * RecoveryTicks}");
    }

    private sealed class Node(WorkInstance instance, FaultProxy proxy, TimeSpan skew) : IAsyncDisposable
    {
        private volatile bool _isPaused;
        private volatile bool _isDead;

        public WorkInstance Instance => instance;

        public FaultProxy Proxy => proxy;

        public TimeSpan Skew => skew;

        public bool IsPaused { get => _isPaused; set => _isPaused = value; }

        public bool IsDead => _isDead;

        public async ValueTask DisposeAsync()
        {
            if (_isDead)
                return;
            _isDead = true;
            await proxy.DisposeAsync();
            await instance.DisposeAsync();
        }
    }
}
