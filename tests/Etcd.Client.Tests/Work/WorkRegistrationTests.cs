using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Tests.Work;

/// <summary>Goal: mistakes in schedules and partitions fail at startup with their cause, and the fakes behave as claims do.</summary>
public sealed class WorkRegistrationTests(ClientServerFixture member) : WorkSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Theory]
    [InlineData("0 3 * *", "not a valid cron expression")]
    [InlineData("61 * * * *", "not a valid cron expression")]
    [InlineData("H * * * *", "not a valid cron expression")]
    [InlineData("0 0 30 2 *", "never occurs")]
    public void A_bad_expression_is_refused(string cron, string cause) => Assert.Contains(
        cause, Assert.Throws<ArgumentException>(() => new ServiceCollection().AddEtcdSchedule<WorkInstance.Job>("a", cron)).Message, StringComparison.Ordinal);

    [Fact]
    public void Bad_partitions_and_conflicting_names_are_refused()
    {
        var services = new ServiceCollection();
        services.AddEtcdPartitions("a", 4).Services.AddEtcdPartitions("a", 4).Services.AddEtcdSchedule<WorkInstance.Job>("a", "*/5 * * * * *");

        Assert.Throws<InvalidOperationException>(() => services.AddEtcdPartitions("a", 5));
        Assert.Throws<InvalidOperationException>(() => services.AddEtcdSchedule<WorkInstance.Job>("a", "@daily"));
        Assert.Throws<ArgumentOutOfRangeException>(() => services.AddEtcdSchedule<WorkInstance.Job>("b", TimeSpan.FromMilliseconds(10)));
        Assert.All([0, 4097], count => Assert.Throws<ArgumentOutOfRangeException>(() => services.AddEtcdPartitions("b", count)));
        Assert.All((string[][])[[], [""], ["x", "x"]], names => Assert.Throws<ArgumentException>(() => services.AddEtcdPartitions("b", names)));
    }

    [Fact]
    public async Task Invalid_options_and_a_missing_service_fail_the_start()
    {
        Exception options = await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync(services => services.AddEtcdSchedule<WorkInstance.Job>(
            "a", "@daily", configure: static options => (options.RetryDelay, options.Timeout) = (TimeSpan.Zero, TimeSpan.Zero))));
        Exception service = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync(static services => services.AddEtcdPartitions("a", 1)));

        Assert.Matches("'a': RetryDelay .* 'a': Timeout", options.Message);
        Assert.Contains("AddPartitionService", service.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_partition_has_its_own_scope_which_is_disposed_of_when_the_host_stops()
    {
        List<Scoped> created = [];
        IHost host = await StartAsync(services => services
            .AddKeyedSingleton<IEtcdClient>("other", Client.WithNamespace(Prefix)).AddSingleton(created)
            .AddEtcdPartitions(Name, 2, static options => (options.ClientKey, options.TimeToLive) = ("other", TimeSpan.FromHours(1)))
            .AddPartitionService<Scoped>());
        await UntilAsync(() => created.Count == 2);
        await UntilKeysAsync($"{Prefix}partitions/", 3);

        await host.StopAsync(Token);

        Assert.All(created, static service => Assert.True(service.IsDisposed));
        await UntilKeysAsync($"{Prefix}partitions/", 0);
    }

    [Fact]
    public async Task A_fake_claim_holds_until_it_is_lost()
    {
        using var lost = new CancellationTokenSource();
        EtcdClaim[] claims = [EtcdWorkFakes.Partition(1, 2, lostToken: lost.Token), EtcdWorkFakes.Occurrence(DateTimeOffset.UnixEpoch, lostToken: lost.Token)];
        await Assert.AllAsync(claims, async claim => Assert.True(await HoldsAsync(claim)));

        await lost.CancelAsync();

        await Assert.AllAsync(claims, async claim => Assert.False(await HoldsAsync(claim)));
    }

    // SHA-256("abc") begins with ba7816bf8f01cfea (FIPS 180-2).
    [Fact]
    public void The_partition_of_a_key_never_changes()
    {
        Assert.Equal((int)(0xba7816bf8f01cfea % 1000), EtcdPartition.IndexOf("abc", 1000));
        Assert.Equal([0xa], Enumerable.Range(0, 16).Where(static index => EtcdWorkFakes.Partition(index, 16).Contains("abc")));
    }

    private async Task<IHost> StartAsync(Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        add(builder.Services.AddEtcdClient(Url));
        IHost host = builder.Build();
        Keep((IAsyncDisposable)host);
        await host.StartAsync(Token);
        return host;
    }

    private sealed class Scoped(List<Scoped> created) : IPartitionService, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken)
        {
            lock (created)
                created.Add(this);
            return Task.Delay(Timeout.Infinite, stoppingToken);
        }

        public void Dispose() => IsDisposed = true;
    }
}
