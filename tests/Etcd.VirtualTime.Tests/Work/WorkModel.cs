using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Abstractions;
using static Etcd.VirtualTime.Tests.Work.SkipLedger;

namespace Etcd.VirtualTime.Tests.Work;

/// <summary>
/// Instances with the real SDK share partitions and a schedule on a real member, around a change of daylight saving time. Their clocks are
/// skewed. Instances start slowly, fail their jobs, and are killed, paused, cut off and redeployed with other expressions. The store goes down, and is
/// restored, rolled back and compacted. <see cref="WorkLedger"/> judges their claims, <see cref="JobLedger"/> the recorded outcomes, and
/// <see cref="SkipLedger"/> the skips.
/// </summary>
internal sealed class WorkModel : IAsyncDisposable
{
    private const int Faults = 12;
    private const int InstancesMax = 4;
    private const int SkewSecondsMax = 20;

    // A TTL for dead leases to expire, half of one until adoption, and the rest for retries.
    private const int OwnershipTicks = 6 + 3 + 6;

    // A TTL each for dead leases, a missed occurrence, a late result, a repeated run, the next occurrence, and skew with retries.
    private const int ScheduleTicks = 6 * 6;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Tick = TimeToLive / 6;
    private static readonly string[] Expressions = ["* * * * *", "*/30 * * * * *", "30 * * * * *", "0-2,57-59 1-3 * * *", "0 2 * * *"];

    private readonly Random _random;
    private readonly World _world;
    private readonly VirtualProcess _clock;
    private readonly Link _link;
    private readonly List<Node> _nodes = [];
    private readonly List<Node> _everStarted = [];
    private readonly List<string> _history = [];
    private readonly WorkLedger _ledger = new();
    private readonly JobLedger _jobs;
    private readonly SkipLedger _skips;
    private readonly HashSet<string> _deployed = [];
    private readonly int _partitions;
    private readonly Action<EtcdScheduleOptions> _policies;
    private readonly VirtualMember _member;
    private readonly EtcdClient _operator;
    private (byte[] Bytes, long Revision, DateTimeOffset Time, EtcdScheduleStatus Status)? _snapshot;
    private string _expression;
    private long _compacted;
    private bool _isEnding;

    private WorkModel(World world, VirtualMember member, Link link)
    {
        (_world, _member, _random, _clock, _link) = (world, member, world.Random, world.Clock, link);
        _operator = world.Clock.NewClient(member.Url);
        _partitions = _random.Next(1, 13);
        _expression = Expressions[_random.Next(Expressions.Length)];
        (int missed, int overlap, int interruption) = (_random.Next(2), _random.Next(3), _random.Next(2));
        _policies = options => (options.Missed, options.Overlap, options.Interruption) =
            ((EtcdMissedPolicy)missed, (EtcdOverlapPolicy)overlap, (EtcdInterruptionPolicy)interruption);
        _jobs = new(_ledger.Count, mayRepeat: (EtcdInterruptionPolicy)interruption == EtcdInterruptionPolicy.RunAgain);
        _skips = new(_clock, TimeToLive, (EtcdOverlapPolicy)overlap, _ledger.Count);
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
        Erase,
        Compact,
        Outage,
        Suspend,
        Cancel,
        Trigger,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<ModelRun> RunAsync(int seed)
    {
        DateTimeOffset change = seed % 2 == 0 ? new(2030, 3, 31, 1, 0, 0, TimeSpan.Zero) : new(2030, 10, 27, 1, 0, 0, TimeSpan.Zero);
        await using World world = await World.StartAsync(seed, change.AddSeconds(-30 - (seed % 151)));
        await using var model = new WorkModel(world, (await world.StartClusterAsync())[0], Link.Of(seed));
        try
        {
            await model.RunAsync();
        }
        catch (Exception e) when (!Token.IsCancellationRequested)
        {
            IEnumerable<string> logs = model._nodes.SelectMany(static node => node.Instance.Logged.Messages.TakeLast(8).Select(m => $"{node.Instance.Name}: {m}"));
            Assert.Fail($"{string.Join(", ", model._history)}\n{e}\n{string.Join('\n', logs)}");
        }

        return new(world.Trace, model._ledger.Counts);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Node node in _everStarted)
            await node.DisposeAsync();
        await _operator.DisposeAsync();
    }

    private async Task RunAsync()
    {
        for (int i = _random.Next(1, 4); i > 0; i--)
            await StartAsync();
        await RecoverAsync("start", OwnershipTicks, static () => ValueTask.FromResult(true));
        await TickAsync();
        DateTimeOffset first = (await StatusAsync()).NextRun!.Value;

        // Most faults excuse a skip, so some seeds begin with only an operator's requests.
        int requests = _random.Next(4) == 0 ? 3 : 0;
        for (int i = 0; i < requests + Faults; i++)
        {
            var fault = (Fault)_random.Next(i < requests ? (int)Fault.Suspend : 0, (int)Fault.Trigger + 1);
            int ticks = i < requests || _random.Next(4) == 0 ? 7 : _random.Next(3);
            _history.Add($"{fault}+{ticks}");
            _ledger.Count(fault.ToString());
            await InjectAsync(fault, _nodes[_random.Next(_nodes.Count)]);
            NoteCauses(await StatusAsync());
            if (_snapshot is null && _random.Next(2) == 0)
                await SaveAsync();
            for (; ticks > 0; ticks--)
                await TickAsync();
            // Without ticks, the next fault hits the reaction to this one.
            await _world.PassAsync(TimeSpan.FromMilliseconds(_random.Next(20)));
        }

        _nodes.ForEach(Heal);
        _nodes.ForEach(static node => node.Lifetime.NotifyStarted());
        await _operator.ResumeScheduleAsync("job", Token);
        await _ledger.CheckFencesAsync(_operator, Token);
        await RecoverAsync("ownership", OwnershipTicks, static () => ValueTask.FromResult(true));
        DateTimeOffset since = _clock.GetUtcNow() - TimeToLive;
        // The last two expressions have no occurrence for most of the day.
        await RecoverAsync("schedule", ScheduleTicks, async () => (await _operator.GetScheduleAsync("job", Token))?.NextRun > since
            && (Expressions.TakeLast(2).Contains(_expression) || _ledger.HasRunSince(since + TimeToLive)));

        // Lets the runs end, and the last crashes be recorded.
        _isEnding = true;
        for (int tick = 0; tick < 2 * TimeToLive / Tick; tick++)
            await TickAsync();
        EtcdScheduleStatus status = await StatusAsync();
        _jobs.Sample(status);
        _jobs.CheckRepeats();
        _jobs.CheckOutcomes(status, [.. _nodes.Select(static node => node.Instance.Name)], _clock.GetUtcNow() - Tick);
        _jobs.CheckCoverage(status, _deployed, first);
        _skips.Check(status);
    }

    private async Task<EtcdScheduleStatus> StatusAsync() => (await _operator.GetScheduleAsync("job", Token))!;

    private async Task InjectAsync(Fault fault, Node node)
    {
        switch (fault)
        {
            case Fault.Start when _nodes.Count < InstancesMax:
                await StartAsync();
                break;
            case Fault.Kill:
                _skips.Note(Cause.Absence);
                _nodes.Remove(node);
                await node.DisposeAsync();
                if (_nodes is [])
                    await StartAsync();
                break;
            case Fault.Pause:
                node.Process.Pause();
                node.WasAway = node.IsAway = true;
                break;
            case Fault.CutOff:
                node.Port.Hold();
                node.WasAway = node.IsAway = true;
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
            case Fault.Erase when await HasWitnessAsync():
                await EraseAsync();
                break;
            case Fault.Compact:
                _compacted = (await _operator.Kv.PutAsync("compacted", "", null, Token)).Revision;
                await _operator.Kv.CompactAsync(_compacted, null, Token);
                _nodes.ForEach(static node => node.Port.Reset());
                break;
            case Fault.Outage:
                DateTimeOffset since = _clock.GetUtcNow();
                await _member.KillAsync();
                await _world.PassAsync(Tick * _random.Next(1, 10));
                await _member.StartAsync();
                _skips.Note(Cause.Absence, since);
                _nodes.ForEach(static node => node.WasAway = true);
                break;
            case Fault.Suspend:
                await ((await StatusAsync()).IsPaused ? _operator.ResumeScheduleAsync("job", Token) : _operator.PauseScheduleAsync("job", Token));
                break;
            case Fault.Cancel:
                await _operator.CancelScheduleRunAsync("job", null, Token);
                break;
            case Fault.Trigger:
                await _operator.TriggerScheduleAsync("job", Token);
                break;
        }
    }

    private async Task StartAsync()
    {
        var clock = new VirtualProcess(_world) { Skew = TimeSpan.FromSeconds(_random.Next(-SkewSecondsMax, SkewSecondsMax + 1)), Link = _link };
        VirtualPort port = _world.NewPort(_member);
        EtcdClient client = clock.NewClient(port.Url);
        string name = $"i{_everStarted.Count}";
        var lifetime = new ApplicationLifetime(NullLogger<ApplicationLifetime>.Instance);
        (bool isSlow, bool fails, TimeSpan grace) = (_history is not [] && _random.Next(3) == 0, _random.Next(6) == 0, Tick * _random.Next(2) * 0.8);
        _deployed.Add(_expression);
        var instance = new WorkInstance(name, client, clock, services =>
        {
            services.AddSingleton<IHostApplicationLifetime>(lifetime).Configure<EtcdScheduleOptions>("job", options => options.ShutdownGrace = grace);
            services.AddEtcdPartitions("work", _partitions, Configure).AddPartitionService<WorkInstance.Service>();
            services.AddEtcdSchedule<WorkInstance.Job>("job", _expression, WorkSuite.Berlin, _policies + Configure);
        });
        var node = new Node(instance, port, clock, lifetime);
        var duration = TimeSpan.FromSeconds(_random.Next(3) * 20);
        instance.Serve = (partition, stopping) => _ledger.ServeAsync(partition, () => node.Process.IsPaused || node.IsDead, stopping);
        instance.Run = async (occurrence, stopping) =>
        {
            _ledger.Ran(occurrence, _clock.GetUtcNow());
            if (!lifetime.ApplicationStarted.IsCancellationRequested)
                _world.Fail(new InvalidOperationException($"{name} ran a job during its startup."));
            DateTimeOffset since = _clock.GetUtcNow();
            try
            {
                await _jobs.RunAsync(occurrence, name, _clock, () => Task.Delay(_isEnding ? default : duration, clock, stopping), fails, stopping);
            }
            finally
            {
                _skips.Note(Cause.Run, since);
            }
        };
        _nodes.Add(node);
        _everStarted.Add(node);
        await instance.StartAsync();
        _world.After(isSlow ? Tick * _random.Next(1, 10) : default, lifetime.NotifyStarted);
        _ledger.Count(isSlow ? "slow starts" : "quick starts");

        void Configure(EtcdWorkOptions options) => (options.Instance, options.TimeToLive) = (name, TimeToLive);
    }

    // An instance that cannot finish its shutdown within a tick is killed, as by an orchestrator.
    private async Task DeployAsync()
    {
        _expression = Expressions[_random.Next(Expressions.Length)];
        NoteCauses(await StatusAsync());
        foreach (Node old in _nodes.ToArray())
        {
            await StartAsync();
            Task stopped = old.Process.IsPaused ? Task.CompletedTask : old.Instance.StopAsync();
            await TickAsync();
            Assert.Null(stopped.Exception);
            if (!stopped.IsCompleted)
                _skips.Note(Cause.Absence);
            _nodes.Remove(old);
            await old.DisposeAsync();
        }
    }

    private async Task SaveAsync()
    {
        EtcdScheduleStatus status = await StatusAsync();
        long revision = (await _operator.Kv.PutAsync("saved", "", null, Token)).Revision;
        await using EtcdSnapshotStream snapshot = await _operator.Maintenance.SnapshotAsync(cancellationToken: Token);
        using var bytes = new MemoryStream();
        await snapshot.CopyToAsync(bytes, Token);
        _snapshot = (bytes.ToArray(), revision, _clock.GetUtcNow(), status);
    }

    private async Task RestoreAsync()
    {
        if (_snapshot is not var (bytes, revision, time, saved))
            return;
        // The SDK is its own witness.
        bool isBare = _random.Next(3) > 0;
        using var snapshot = new MemoryStream(bytes);
        await using EtcdPreparedRestore prepared = await _operator.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        bool hasWitness = !isBare || (_random.Next(4) > 0 && await HasWitnessAsync());
        long restored = isBare
            ? await BareRestore.SwitchAsync(_operator, prepared, Token)
            : (await prepared.SwitchAsync(cancellationToken: Token)).Revision;
        _ledger.Count(isBare ? "bare restores" : "restores by the SDK");
        _jobs.Rewound(revision, restored, new[] { time, saved.NextRun!.Value }.Min(), _clock.GetUtcNow().AddSeconds(SkewSecondsMax), hasWitness);
        _skips.Note(Cause.Absence, time);
        NoteCauses(saved);
        if (hasWitness && isBare)
            await TickAsync();
        _snapshot = null;
    }

    // Unlike a restore, these are ordinary writes, which break no watch.
    private async Task EraseAsync()
    {
        if (_snapshot is var (_, revision, time, _) && revision > _compacted)
        {
            await _operator.RollbackAsync(EtcdRange.Prefix("schedules/job/"), EtcdPointInTime.AtRevision(revision), null, Token);
            _skips.Note(Cause.Absence, time);
            _ledger.Count("rollbacks");
        }
        else
        {
            await _operator.Kv.DeleteAsync("schedules/job/state", Token);
            _ledger.Count("deleted states");
        }

        await TickAsync();
    }

    private async Task<bool> HasWitnessAsync() =>
        (await StatusAsync()).Instances.Any(member => _nodes.Any(node => !node.WasAway && node.Instance.Name == member));

    private static void Heal(Node node)
    {
        node.Process.Resume();
        node.Port.Release();
        node.IsAway = false;
    }

    private async Task TickAsync()
    {
        await _world.PassAsync(Tick);
        EtcdScheduleStatus status = await StatusAsync();
        _jobs.Sample(status);
        NoteCauses(status);
        await _ledger.CheckFencesAsync(_operator, Token);
    }

    private void NoteCauses(EtcdScheduleStatus status)
    {
        if (status.IsPaused)
            _skips.Note(Cause.Pause);
        if (!status.Schedule.StartsWith($"{_expression} (", StringComparison.Ordinal))
            _skips.Note(Cause.NewExpression);
        if (_nodes.Any(static node => node.IsAway || !node.Lifetime.ApplicationStarted.IsCancellationRequested))
            _skips.Note(Cause.Absence);
    }

    /// <summary>Requires that all partitions are served within a bound.</summary>
    private async Task RecoverAsync(string what, int ticksMax, Func<ValueTask<bool>> also)
    {
        for (int tick = 0; tick <= ticksMax; tick++)
        {
            IEnumerable<EtcdPartition> owned = _nodes.SelectMany(static node => node.Instance.Owned);
            if ((await _ledger.CheckFencesAsync(_operator, Token)).Intersect(owned).Count() == _partitions && await also())
            {
                _ledger.Count($"{what} within {(tick + 5) / 6} TTLs");
                return;
            }

            await TickAsync();
        }

        Assert.Fail($"no {what} within {Tick * ticksMax}");
    }

    private sealed class Node(WorkInstance instance, VirtualPort port, VirtualProcess process, ApplicationLifetime lifetime) : IAsyncDisposable
    {
        public WorkInstance Instance => instance;

        public VirtualPort Port => port;

        public VirtualProcess Process => process;

        public ApplicationLifetime Lifetime => lifetime;

        /// <summary>Whether it may have missed changes.</summary>
        public bool WasAway { get; set; }

        public bool IsAway { get; set; }

        public bool IsDead { get; private set; }

        public async ValueTask DisposeAsync()
        {
            if (IsDead)
                return;
            IsDead = true;
            port.Close();
            await instance.DisposeAsync();
        }
    }
}
