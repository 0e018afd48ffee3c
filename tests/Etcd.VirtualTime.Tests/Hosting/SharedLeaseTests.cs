using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: a host's elections and work cost one lease, and trouble in one of them leaves the others alone.</summary>
public sealed class SharedLeaseTests : HostSuite
{
    [Fact]
    public async Task Fifty_idle_schedules_cost_no_more_than_one()
    {
        (int Leases, int Messages, int Timers, int ClockReads) one = await MeasureAsync(1), fifty = await MeasureAsync(50);

        TestContext.Current.TestOutputHelper!.WriteLine($"In a minute: {one} for one, {fifty} for fifty.");
        Assert.Equal(1, fifty.Leases);
        Assert.InRange(fifty.Messages, 1, one.Messages + 10);
        Assert.InRange(fifty.Timers, 1, one.Timers + 4);
        // Each plan reads the clock.
        Assert.InRange(fifty.ClockReads, 1, one.ClockReads + 2);

        async Task<(int, int, int, int)> MeasureAsync(int count)
        {
            var clock = new CountingClock(Time);
            App app = await StartAsync("Orders", Add);
            await PassAsync(30);
            int before = World.Messages;
            clock.Timers = clock.Reads = 0;
            await PassAsync(60);
            (int, int, int, int) cost = ((await Client.Leases.ListAsync(cancellationToken: Token)).Count, World.Messages - before, clock.Timers, clock.Reads);
            await app.Host.StopAsync(Token);
            return cost;

            void Add(IServiceCollection services)
            {
                services.AddSingleton<TimeProvider>(clock);
                for (int i = 0; i < count; i++)
                    services.AddEtcdSchedule<App>($"job{i}", "0 3 * * *");
            }
        }
    }

    [Fact]
    public async Task An_idle_schedule_notices_a_change_of_the_clock()
    {
        var clock = new VirtualProcess(World);
        App app = await StartAsync("Orders", services => clock.AddTo(services).AddEtcdSchedule<App>(Name, "0 3 * * *"));
        await PassAsync(20);

        clock.Skew = TimeSpan.FromHours(3);
        await PassAsync(2);

        Assert.Single(app.Runs);
    }

    [Fact]
    public async Task Lost_claims_and_a_stuck_job_leave_the_other_work_alone()
    {
        App app = await StartAsync("Orders", services => AddAll(services, Name));
        app.Job = static _ => new TaskCompletionSource().Task;
        await UntilAsync(() => app.Runs.Count == 1);
        EtcdPartition[] partitions = [.. app.Partitions];
        EtcdLeadership term = app.Terms[0];
        EtcdLeaseId lease = Assert.Single(await Client.Leases.ListAsync(cancellationToken: Token));

        await Client.Kv.DeleteAsync(EtcdRange.Prefix($"schedules/{Name}/runs/"), null, Token);
        await Client.Kv.DeleteAsync(term.Key, Token);
        await PassAsync(30);

        Assert.True(app.Runs[0].IsLost && Assert.Single(app.Terms).FencingRevision > term.FencingRevision);
        Assert.Equal(partitions, app.Partitions);
        Assert.Equal([lease], await Client.Leases.ListAsync(cancellationToken: Token));
    }

    [Fact]
    public async Task A_job_that_outlasts_the_shutdown_keeps_only_its_own_claim()
    {
        var stuck = new TaskCompletionSource();
        App old = await StartAsync("Orders", services => AddAll(services.AddEtcdSchedule<App>(Name, TimeSpan.FromSeconds(5)).AddEtcdSchedule<App>("idle", "@yearly"), Name));
        old.Job = _ => stuck.Task;
        await UntilAsync(() => old.Runs.Count == 1);
        App next = await StartAsync("Orders", services => AddAll(services, Name));

        Task stopping = old.Host.StopAsync(Token);
        await PassAsync(1);

        Assert.Equal((1, 4), (next.Terms.Count, next.Partitions.Count));
        Assert.Empty((await Client.GetScheduleAsync("idle", Token))!.Instances);
        await PassAsync(20);
        Assert.True(next.Runs is [] && await HoldsAsync(old.Runs[0]));
        stuck.SetResult();
        await stopping;
        Assert.Single(await Client.Leases.ListAsync(cancellationToken: Token));
    }

    [Fact]
    public async Task The_shutdown_timeout_ends_a_grace_and_the_result_is_recorded()
    {
        App app = await StartAsync("Orders", services =>
            AddAll(services.Configure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromHours(1)), Name));
        app.Job = static stopping => Task.Delay(Timeout.Infinite, stopping);
        await UntilAsync(() => app.Runs.Count == 1);
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30), Time);

        Task stopping = app.Host.StopAsync(timeout.Token);
        await PassAsync(29);
        Assert.True(app.Partitions is [] && await HoldsAsync(app.Runs[0]));
        await stopping;

        await ((EtcdClient)app.Get<IEtcdClient>()).DisposeAsync();
        Assert.Empty(await Client.Leases.ListAsync(cancellationToken: Token));
        Assert.Equal(EtcdRunResult.Interrupted, (await Client.GetScheduleAsync(Name, Token))!.LastRun!.Result);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_instance_that_finishes_a_job_withdraws_from_all_else_even_if_that_fails_at_first()
    {
        bool fails = false;
        var finished = new TaskCompletionSource();
        await StartAsync("Orders", services => services.AddEtcdLeaderElection($"elections/{Name}"));
        await PassAsync(1);
        IEtcdClient client = KvInterceptor.Create(NewClient(), (_, _, go) => fails ? throw new EtcdException("Refused.") : go());
        App app = await StartAsync("Orders", services => AddAll(services, Name), client);
        app.Job = _ => finished.Task;
        await UntilAsync(() => app.Runs.Count == 1);

        fails = true;
        Task stopping = app.Host.StopAsync(Token);
        await PassAsync(5);
        fails = false;
        await PassAsync(2);

        Assert.Null(await Client.GetPartitionGroupAsync(Name, Token));
        Assert.Equal(1, await Client.Kv.CountAsync(EtcdRange.Prefix($"elections/{Name}/"), cancellationToken: Token));
        finished.SetResult();
        await stopping;
    }

    [Theory]
    [InlineData(6, true)]
    [InlineData(9.5, false)]
    [InlineData(30, false)]
    public async Task An_outage_never_leaves_two_holders_and_all_work_returns(double seconds, bool survives)
    {
        VirtualPort port = NewPort();
        App first = await StartAsync("Orders", services => AddAll(services, Name), NewClient(port.Url));
        await UntilAsync(() => first.Terms.Count == 1);
        App second = await StartAsync("Orders", services => AddAll(services, Name));
        await PassAsync(2);

        port.Hold();
        World.After(TimeSpan.FromSeconds(seconds), port.Release);
        for (int step = 0; step < (seconds + 10) * 20; step++)
        {
            await World.PassAsync(TimeSpan.FromMilliseconds(50));
            Assert.InRange(first.Terms.Count + second.Terms.Count, 0, 1);
            Assert.Distinct(first.Partitions.Concat(second.Partitions).Select(static partition => partition.Index));
        }

        Assert.Equal((2, survives, !survives), (first.Partitions.Count, first.Terms.Count == 1, second.Terms.Count == 1));
        await second.Host.StopAsync(Token);
        await UntilAsync(async () => (first.Terms.Count, first.Partitions.Count) == (1, 4) && await first.ComplaintsAsync() is []);
    }

    [Fact]
    public async Task A_revoked_lease_is_replaced_by_one()
    {
        App app = await StartAsync("Orders", services => AddAll(services, Name));
        await PassAsync(1);

        await Client.Leases.RevokeAsync((await Client.Leases.ListAsync(cancellationToken: Token))[0], null, Token);
        await PassAsync(4);

        Assert.Equal((1, 4), (app.Terms.Count, app.Partitions.Count));
        Assert.True(await HoldsAsync(app.Partitions[0]));
        Assert.Single(await Client.Leases.ListAsync(cancellationToken: Token));
    }

    [Fact]
    public async Task A_group_without_permission_neither_disturbs_the_others_nor_keeps_its_claims()
    {
        (EtcdClient root, EtcdClient user) = await RestrictAsync("elections/", "partitions/");
        App app = await StartAsync("Orders", services => AddAll(services, Name), user);
        await PassAsync(1);
        EtcdLeadership term = app.Terms[0];
        await PassAsync(30);
        Assert.Equal([term], app.Terms);

        await root.Auth.RevokePermissionAsync("app", EtcdRange.Prefix("partitions/"), cancellationToken: Token);
        await PassAsync(30);

        Assert.Null(await root.GetPartitionGroupAsync(Name, Token));
        Assert.Equal((1, 0), (app.Terms.Count, app.Partitions.Count));
    }

    [Fact]
    public async Task The_gauge_and_the_health_check_show_an_election_without_a_leader()
    {
        VirtualPort port = NewPort();
        App app = await StartAsync("Orders", services => services.AddEtcdLeaderElection(Name), NewClient(port.Url));
        await PassAsync(1);
        Assert.Equal([1], Measure("etcd.client.election.leading"));

        port.Close();
        await PassAsync(20);

        Assert.Equal([0], Measure("etcd.client.election.leading"));
        Assert.Single(await app.ComplaintsAsync());
    }

    private sealed class CountingClock(TimeProvider time) : TimeProvider
    {
        public int Timers { get; set; }

        public int Reads { get; set; }

        public override long TimestampFrequency => time.TimestampFrequency;

        public override long GetTimestamp() => time.GetTimestamp();

        public override DateTimeOffset GetUtcNow()
        {
            Reads++;
            return time.GetUtcNow();
        }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Timers++;
            return time.CreateTimer(callback, state, dueTime, period);
        }
    }
}
