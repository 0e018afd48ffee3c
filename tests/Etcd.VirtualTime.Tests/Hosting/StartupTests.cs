using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: an instance takes no work until it has started, and a startup that waits for its own work still ends.</summary>
public sealed class StartupTests : HostSuite
{
    private const int WaitsForStartup = 138;
    private const int JoinsDuringStartup = 139;

    [Fact]
    public async Task An_instance_takes_nothing_during_its_migration()
    {
        var migration = new TaskCompletionSource();
        App app = Build("Orders", services =>
            AddAll(services.ConfigureAll<EtcdLeaderElectionOptions>(static options => options.StartupWait = Timeout.InfiniteTimeSpan), Name));
        app.Startup = () => migration.Task;
        Task starting = app.Host.StartAsync(Token);
        Assert.Equal([0], Measure("etcd.client.partitions.owned"));

        await PassAsync(120);

        Assert.Empty(await Client.Leases.ListAsync(cancellationToken: Token));
        Assert.Empty(await app.ComplaintsAsync());
        Assert.Equal(2, app.CountLogged(WaitsForStartup));
        Assert.Equal([4], Measure("etcd.client.partitions.count"));
        migration.SetResult();
        await starting;
        await PassAsync(6);
        Assert.Equal((1, 4, 1), (app.Terms.Count, app.Partitions.Count, app.Runs.Count));
    }

    [Fact]
    public async Task An_instance_that_crashes_at_startup_has_written_nothing()
    {
        App app = Build("Orders", services => AddAll(services, Name));
        app.Startup = async () =>
        {
            await PassAsync(10);
            throw new IOException("no database");
        };

        await Assert.ThrowsAsync<IOException>(() => app.Host.StartAsync(Token));
        app.Host.Dispose();
        await PassAsync(20);

        Assert.Equal(1, (await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), null, Token)).Header.Revision);
    }

    [Theory]
    [InlineData("polls")]
    [InlineData("observes")]
    [InlineData("asks etcd")]
    [InlineData("waits for its service")]
    [InlineData("owns")]
    [InlineData("triggers")]
    [Trait("Category", "CI")]
    public async Task A_startup_that_waits_for_its_own_work_ends(string how)
    {
        App app = Build("Orders", services => AddAll(services, Name));
        app.Startup = () => how switch
        {
            "polls" => UntilAsync(() => app.Get<IEtcdLeaderElection>().IsLeader),
            "observes" => app.Get<IEtcdLeaderElection>().ObserveAsync(Token).FirstAsync(Token).AsTask(),
            "asks etcd" => EtcdElection.ObserveAsync(Client, $"elections/{Name}", Token).FirstAsync(Token).AsTask(),
            "owns" => UntilAsync(() => app.Get<IEtcdPartitions>().Owned.Count == 4),
            "triggers" => UntilAsync(async () => await Record.ExceptionAsync(async () => await app.Get<IEtcdSchedule>().TriggerAsync(Token)) is null),
            _ => UntilAsync(() => app.Terms.Count == 1),
        };

        await app.Host.StartAsync(Token).WaitAsync(TimeSpan.FromSeconds(16), Time, Token);

        Assert.NotEqual(0, app.CountLogged(JoinsDuringStartup));
    }

    [Fact]
    public async Task A_startup_that_waits_for_a_signal_from_its_work_ends_after_five_minutes()
    {
        App app = Build("Orders", services =>
            AddAll(services.ConfigureAll<EtcdLeaderElectionOptions>(static options => options.StartupWait = Timeout.InfiniteTimeSpan), Name));
        app.Startup = async () =>
        {
            await PassAsync(299);
            Assert.Empty(app.Partitions);
            await UntilAsync(() => app.Partitions.Count == 4 && app.Runs.Count > 0);
            Assert.Contains("StartupWait", Assert.Single(await app.ComplaintsAsync()), StringComparison.Ordinal);
        };

        await app.Host.StartAsync(Token);

        Assert.Equal(2, app.CountLogged(JoinsDuringStartup));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_starting_instance_leads_only_if_no_started_one_can()
    {
        App old = await StartAsync("Orders", services => AddAll(services, Name));
        App slow = Build("Orders", services => AddAll(services, Name));
        slow.Startup = () => UntilAsync(() => slow.Terms.Count == 1);
        Task starting = slow.Host.StartAsync(Token);
        await PassAsync(18);
        App quick = await StartAsync("Orders", services => AddAll(services, Name));
        await PassAsync(1);

        await old.Host.StopAsync(Token);
        await PassAsync(2);

        Assert.Equal((1, 4, 0), (quick.Terms.Count, quick.Partitions.Count, slow.Runs.Count));
        await quick.Host.StopAsync(Token);
        await starting;
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_startup_wait_of_zero_joins_at_once()
    {
        App app = Build("Orders", services => AddAll(
            services.ConfigureAll<EtcdLeaderElectionOptions>(static options => options.StartupWait = TimeSpan.Zero)
                .ConfigureAll<EtcdPartitionOptions>(static options => options.StartupWait = TimeSpan.Zero),
            Name));
        app.Startup = () => UntilAsync(() => (app.Terms.Count, app.Partitions.Count) == (1, 4));

        await app.Host.StartAsync(Token).WaitAsync(TimeSpan.FromSeconds(1), Time, Token);

        Assert.Equal(0, app.CountLogged(JoinsDuringStartup));
    }
}
