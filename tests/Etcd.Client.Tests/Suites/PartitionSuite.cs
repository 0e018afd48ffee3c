using System.Collections.Concurrent;
using Etcd.Client.Hosting;
using Etcd.TestKit.Network;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Suites;

/// <summary>Goal: each partition has one owner, load is even, few partitions move, and every trouble shows. Method: see <see cref="WorkSuite"/>.</summary>
public abstract class PartitionSuite : WorkSuite
{
    private const int ServiceFailed = 141;
    private const int GivesUp = 142;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromHours(1);

    private readonly ConcurrentDictionary<string, int> _running = [];
    private readonly ConcurrentDictionary<EtcdPartition, bool> _served = [];
    private int _starts;
    private int _overlaps;

    private string Keys => $"partitions/{Name}/";

    // JasperFx/wolverine#3698: a rebalance took hours. Here it needs no time to pass at all.
    [Fact]
    public async Task A_new_instance_takes_its_share_and_nothing_else_moves()
    {
        for (int count = 1; count <= 4; count++)
        {
            int before = _starts;
            await JoinAsync(150);
            await BalancedAsync(150);
            Assert.Equal(150 / count, _starts - before);
        }

        Assert.Equal(0, _overlaps);
        EtcdPartitionGroupStatus status = (await Instances[0].Get<IEtcdPartitions>().GetStatusAsync(Token))!;
        Assert.Equal(Instances.Select(static instance => instance.Name), status.Instances);
        Assert.All(Instances, instance => Assert.Equal(
            instance.Owned.Select(static p => (p.Name, p.FencingRevision)),
            status.Partitions.Where(p => p.Owner == instance.Name).Select(static p => (p.Name, p.FencingRevision))));
    }

    [Fact]
    public async Task A_rolling_deployment_hands_over_at_once_and_moves_no_partition_more_than_twice_on_average()
    {
        for (int i = 0; i < 3; i++)
            await JoinAsync(24);
        await BalancedAsync(24);
        int before = _starts;

        foreach (WorkInstance old in Instances.ToArray())
        {
            await JoinAsync(24);
            await BalancedAsync(24);
            await old.StopAsync().WaitAsync(Patience, Token);
            Instances.Remove(old);
            await BalancedAsync(24);
            Assert.Equal(0, old.CountLogged(Lost));
        }

        Assert.InRange(_starts - before, 24, 48);
        Assert.Equal(0, _overlaps);
    }

    // JasperFx/wolverine#4240: two owners.
    [Fact]
    public async Task A_service_that_ignores_cancellation_keeps_its_partition_and_is_reported()
    {
        var released = new TaskCompletionSource();
        WorkInstance first = await JoinAsync(2, (_, _) => released.Task);
        await BalancedAsync(2);
        EtcdPartition[] claims = [.. first.Owned];
        WorkInstance second = await JoinAsync(2);

        await PassUntilAsync(() => first.CountLogged(StopsSlowly) == 1);
        await ComplainsAsync(first, "does not stop");
        await UntilAsync(async () => (await StatusAsync()).Any(p => (p.Owner, p.Problem) == (first.Name, "does not stop")));
        Assert.Empty(second.Owned);
        Assert.True(await HoldsAsync(claims[0]) && await HoldsAsync(claims[1]));

        released.SetResult();
        await UntilAsync(() => second.Owned.Count == 1);
        EtcdPartition moved = second.Owned[0];
        Assert.False(await HoldsAsync(claims[moved.Index]));
        Assert.True(moved.FencingRevision > claims[moved.Index].FencingRevision);
        Assert.False(claims[moved.Index].LostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task Other_work_leaves_the_lease_that_a_stuck_service_keeps()
    {
        var released = new TaskCompletionSource();
        WorkInstance instance = await StartAsync(
            services => services
                .AddEtcdSchedule<WorkInstance.Job>(Name, "@yearly", configure: static options => options.TimeToLive = TimeToLive)
                .AddEtcdLeaderElection(Name, static options => options.TimeToLive = TimeToLive).Services
                .AddEtcdPartitions(Name, 1, Configure),
            (_, _) => released.Task);
        await BalancedAsync(1);
        EtcdPartition partition = instance.Owned[0];
        EtcdLeaseId lease = (await Client.Kv.GetAsync($"{Keys}1/owners/0", null, Token))!.Lease;
        // Three member keys, the owner's and the leader's.
        await UntilLeasedAsync(5);

        Task stopping = instance.StopAsync();

        await UntilLeasedAsync(1);
        Assert.True(await HoldsAsync(partition));
        released.SetResult();
        await stopping.WaitAsync(Patience, Token);
        await UntilLeasedAsync(null);

        Task UntilLeasedAsync(int? keys) => UntilAsync(async () => (await Client.Leases.TimeToLiveAsync(lease, true, null, Token))?.Keys.Count == keys);
    }

    // JasperFx/wolverine#3341: partitions that nobody owns.
    [Fact]
    public async Task The_share_of_a_member_that_claims_nothing_is_reported_and_then_adopted()
    {
        EtcdSession silent = await NewSessionAsync();
        await Client.Kv.PutAsync($"{Keys}4/members/{silent.LeaseId}", "of another version", new() { Lease = silent.LeaseId }, Token);
        WorkInstance instance = await JoinAsync(4);
        await ComplainsAsync(instance, "2 of 4 partitions have no owner: 0, 1.");
        Assert.Equal([2], Measure("etcd.client.partitions.unowned"));

        await AdoptedAsync(4, () => instance.Owned.Count == 4);

        await IsHealthyAsync(instance);
        Assert.Equal([4], Measure("etcd.client.partitions.owned"));
        await UntilAsync(() => _starts == 4);
    }

    [Fact]
    public async Task The_partitions_of_a_crashed_instance_move_when_its_lease_expires()
    {
        WorkInstance first = await JoinAsync(6);
        await JoinAsync(6);
        await BalancedAsync(6);

        await CrashAsync(first, Keys);

        await BalancedAsync(6);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_evicted_owner_is_notified_and_claims_again_with_a_higher_fence(bool revokes)
    {
        WorkInstance instance = await JoinAsync(1);
        await BalancedAsync(1);
        EtcdPartition old = instance.Owned[0];

        if (revokes)
            await Client.Leases.RevokeAsync((await Client.Kv.GetAsync($"{Keys}1/owners/0", null, Token))!.Lease, null, Token);
        else
            await Client.Kv.DeleteAsync(EtcdRange.Prefix(Keys), null, Token);

        await FiresAsync(old.LostToken);
        await PassUntilAsync(() => instance.Owned is [var next] && next.FencingRevision > old.FencingRevision);
        Assert.False(await HoldsAsync(old));
        Assert.Equal((1, 0), (instance.CountLogged(Lost), _overlaps));
    }

    [Fact]
    public async Task An_owner_that_is_cut_off_stops_before_it_loses()
    {
        FaultProxy proxy = NewProxy();
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var started = new TaskCompletionSource<(EtcdPartition, CancellationToken)>();
        var released = new TaskCompletionSource();
        WorkInstance instance = Keep(new WorkInstance("a", NewClient(proxy.Url, options => options.TimeProvider = clock), clock, services =>
            services.AddEtcdPartitions(Name, 1, options => options.TimeToLive = TimeToLive).AddPartitionService<WorkInstance.Service>()));
        instance.Serve = (partition, stopping) => started.TrySetResult((partition, stopping)) ? released.Task : Task.CompletedTask;
        await instance.StartAsync();
        (EtcdPartition partition, CancellationToken stopping) = await InTimeAsync(started.Task);
        proxy.Hold(ProxyDirection.Both);

        clock.Advance(TimeToLive * 5 / 6);
        await FiresAsync(stopping);
        Assert.False(partition.IsLost);

        clock.Advance(TimeToLive / 6);
        Assert.True(partition.IsLost);
        await clock.AdvanceUntilAsync(Step, () => partition.LostToken.IsCancellationRequested);
        released.SetResult();
    }

    [Theory]
    [InlineData("throws")]
    [InlineData("cancels")]
    [InlineData("returns")]
    [Trait("Category", "CI")]
    public async Task A_failing_service_of_the_only_instance_is_logged_and_restarted(string how)
    {
        int attempts = 0;
        WorkInstance instance = await JoinAsync(1, (_, stopping) => Interlocked.Increment(ref attempts) > 3 ? Task.Delay(Timeout.Infinite, stopping) : how switch
        {
            "throws" => throw new InvalidOperationException("secret"),
            "cancels" => throw new TaskCanceledException("HttpClient.Timeout"),
            _ => Task.CompletedTask,
        });

        await PassUntilAsync(() => attempts == 4);

        Assert.Equal((3, 0), (instance.CountLogged(ServiceFailed), instance.CountLogged(GivesUp)));
        await ComplainsAsync(instance, "Service failed with");
        Assert.Equal([1], Measure("etcd.client.partitions.failing"));
        await UntilAsync(async () => (await StatusAsync())[0].Problem?.EndsWith("Exception", StringComparison.Ordinal) == true);
        Advance(TimeToLive);
        await IsHealthyAsync(instance);
    }

    [Fact]
    public async Task A_partition_whose_service_keeps_failing_is_given_to_another_instance()
    {
        var broken = new TaskCompletionSource();
        WorkInstance first = await JoinAsync(2, (_, stopping) => broken.Task.WaitAsync(stopping));
        WorkInstance second = await JoinAsync(2);
        await BalancedAsync(2);

        broken.SetException(new IOException("disk"));
        await PassUntilAsync(() => first.CountLogged(GivesUp) == 1);
        await ComplainsAsync(second, "1 of 2 partitions have no owner");

        await AdoptedAsync(2, () => second.Owned.Count == 2);
        Assert.Equal(2, first.CountLogged(ServiceFailed));
    }

    [Fact]
    public async Task A_service_that_fails_slowly_is_given_up_too()
    {
        WorkInstance first = await JoinAsync(2, async (_, stopping) =>
        {
            await Task.Delay(2 * TimeToLive, Instances[0].Clock, stopping);
            throw new TimeoutException();
        });
        await JoinAsync(2);
        await BalancedAsync(2);

        await UntilAsync(() =>
        {
            first.Clock.Advance(TimeToLive / 8);
            return first.CountLogged(GivesUp) > 0;
        });
    }

    [Fact]
    public async Task A_stray_key_in_the_group_keeps_no_instance_out()
    {
        await Client.Kv.PutAsync($"partitions/{Name}/offsets/3", "17", null, Token);

        await JoinAsync(2);

        await BalancedAsync(2);
    }

    [Fact]
    public async Task An_instance_with_another_count_waits_until_the_others_have_stopped()
    {
        WorkInstance old = await JoinAsync(2);
        await BalancedAsync(2);

        WorkInstance next = await JoinAsync(20, waits: false);

        await ComplainsAsync(next, "It has 20 partitions, but other instances run with 2.");
        Assert.Equal((1, 2), (next.CountLogged(Hindered), _starts));
        await old.StopAsync().WaitAsync(Patience, Token);
        await UntilAsync(() => next.Owned.Count == 20);
        await IsHealthyAsync(next);
    }

    [Fact]
    public async Task Named_partitions_are_the_same_in_any_order()
    {
        foreach (string[] names in (string[][])[["us/east", "eu"], ["eu", "us/east"]])
            await StartAsync(services => services.AddEtcdPartitions($"{Name}/a", names, Configure), null);

        await BalancedAsync(2);

        Assert.Equal([(0, "eu"), (1, "us/east")], Instances.SelectMany(static i => i.Owned).Select(static p => (p.Index, p.Name)).Order());
        Assert.Equal(["eu", "us/east"], (await Client.GetPartitionGroupAsync($"{Name}/a", Token))!.Partitions.Where(static p => p.Owner is not null).Select(static p => p.Name));
        Assert.Null(await Client.GetPartitionGroupAsync(Name, Token));
    }

    private static void Configure(EtcdPartitionOptions options) =>
        (options.TimeToLive, options.StopTimeout, options.MaxRestarts) = (TimeToLive, TimeSpan.FromSeconds(1), 1);

    private async Task<WorkInstance> JoinAsync(int count, Func<EtcdPartition, CancellationToken, Task>? serve = null, bool waits = true)
    {
        WorkInstance instance = await StartAsync(services => services.AddEtcdPartitions(Name, count, Configure), serve);
        await UntilAsync(async () => !waits || (await Client.GetPartitionGroupAsync(Name, Token))?.Instances.Contains(instance.Name) == true);
        return instance;
    }

    private async Task<WorkInstance> StartAsync(Func<IServiceCollection, EtcdPartitionsBuilder> add, Func<EtcdPartition, CancellationToken, Task>? serve)
    {
        string name = Guid.NewGuid().ToString("n");
        WorkInstance instance = Keep(new WorkInstance(name, NewClient(), new FakeTimeProvider(), services =>
            add(services).AddPartitionService<WorkInstance.Service>().Services.ConfigureAll<EtcdPartitionOptions>(options => options.Instance = name)));
        serve ??= instance.Serve;
        instance.Serve = async (partition, stopping) =>
        {
            if (_running.AddOrUpdate(partition.Name, 1, static (_, running) => running + 1) > 1)
                Interlocked.Increment(ref _overlaps);
            Interlocked.Increment(ref _starts);
            _served[partition] = true;
            try
            {
                await serve(partition, stopping);
            }
            finally
            {
                _running.AddOrUpdate(partition.Name, 0, static (_, running) => running - 1);
            }
        };
        Instances.Add(instance);
        await instance.StartAsync();
        return instance;
    }

    private Task BalancedAsync(int count) => UntilAsync(() =>
    {
        IReadOnlyList<EtcdPartition>[] owned = [.. Instances.Select(static instance => instance.Owned)];
        return owned.SelectMany(static all => all).Where(_served.ContainsKey).DistinctBy(static p => p.Index).Count() == count
            && owned.Sum(static all => all.Count) == count && owned.Max(static all => all.Count) - owned.Min(static all => all.Count) <= 1;
    });

    // Any write in the group makes the instances look at their clocks, even if they set their timers too late for the jump.
    private async Task AdoptedAsync(int count, Func<bool> condition)
    {
        Advance(TimeToLive / 2);
        await Client.Kv.PutAsync($"{Keys}{count}/nudge", "", null, Token);
        await UntilAsync(condition);
    }

    private async Task<IReadOnlyList<EtcdPartitionStatus>> StatusAsync() => (await Client.GetPartitionGroupAsync(Name, Token))!.Partitions;
}
