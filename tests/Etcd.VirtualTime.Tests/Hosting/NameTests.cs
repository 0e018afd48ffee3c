using Etcd.Client;
using Etcd.Client.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: services that use one name either keep their work apart, or say that they share it, or are told.</summary>
public sealed class NameTests : HostSuite
{
    private const int CannotDetectClash = 112;
    private const int Clash = 137;

    [Theory]
    [InlineData("Billing", false, false, 3)]
    [InlineData("Billing", true, false, 3)]
    [InlineData("Billing", true, true, 0)]
    [InlineData("Orders", false, false, 0)]
    public async Task A_clash_shows_in_logs_health_and_status_unless_all_declare_it(string other, bool firstShares, bool secondShares, int reports)
    {
        App[] apps = [await StartAsync("Orders", services => Add(services, firstShares)), await StartAsync(other, services => Add(services, secondShares))];

        await PassAsync(12);

        foreach (App app in apps)
            Assert.Equal((2, reports, reports), (app.Partitions.Count, app.CountLogged(Clash), (await app.ComplaintsAsync()).Count(NamesBoth)));
        string?[] status =
        [
            (await Client.GetElectionAsync("elections/outbox", Token))!.Clash,
            (await Client.GetPartitionGroupAsync("outbox", Token))!.Clash,
            (await Client.GetScheduleAsync("outbox", Token))!.Clash,
        ];
        Assert.Equal(reports, status.Count(NamesBoth));
        await apps[1].Host.StopAsync(Token);
        await UntilAsync(async () => await apps[0].ComplaintsAsync() is []);

        static bool NamesBoth(string? text) => text?.Contains("Billing and Orders", StringComparison.Ordinal) == true;

        static void Add(IServiceCollection services, bool isShared) => AddAll(
            services.ConfigureAll<EtcdLeaderElectionOptions>(options => options.IsShared = isShared)
                .ConfigureAll<EtcdPartitionOptions>(options => options.IsShared = isShared)
                .ConfigureAll<EtcdScheduleOptions>(options => options.IsShared = isShared),
            "outbox");
    }

    [Fact]
    public async Task A_service_that_cannot_join_with_its_count_is_told_of_the_clash()
    {
        await StartAsync("Orders", static services => AddAll(services, "outbox"));
        await PassAsync(1);

        App billing = await StartAsync("Billing", static services => services.AddEtcdPartitions("outbox", 8).AddPartitionService<App>());

        await UntilAsync(() => billing.CountLogged(Clash) == 1);
    }

    [Fact]
    public async Task Scoped_names_give_each_service_all_of_its_work_within_its_grants()
    {
        (EtcdClient root, EtcdClient user) = await RestrictAsync("elections/Cart/", "partitions/Cart%2F", "schedules/Cart%2F");
        App orders = await StartAsync("Orders", static services => AddAll(services, "[service]/outbox"), root);
        App cart = Build("Orders", static services => AddAll(services, "[service]/outbox"), user);
        cart.Get<IConfiguration>()["Aspire:Etcd:Configuration:ServiceName"] = "Cart";
        await cart.Host.StartAsync(Token);

        await PassAsync(6);

        foreach (App app in (App[])[orders, cart])
        {
            Assert.Equal((1, 4, 1, 0), (app.Terms.Count, app.Partitions.Count, app.Runs.Count, app.CountLogged(CannotDetectClash)));
            Assert.Empty(await app.ComplaintsAsync());
        }

        Assert.Equal("Cart/outbox", cart.Host.Services.GetRequiredKeyedService<IEtcdSchedule>("[service]/outbox").Name);
    }

    [Fact]
    public async Task An_election_needs_only_its_own_folder()
    {
        (_, EtcdClient user) = await RestrictAsync($"{Name}/");
        App app = await StartAsync("Orders", services => services.AddEtcdLeaderElection(Name, static options => options.Candidate = "a"), user);

        await PassAsync(30);

        Assert.Equal(("a", 1), ((await user.GetElectionAsync(Name, Token))!.Leader, app.CountLogged(CannotDetectClash)));
        Assert.Empty(await app.ComplaintsAsync());
    }

    [Fact]
    public async Task Two_spellings_of_one_name_fail_the_start()
    {
        Exception error = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync("Orders", static services =>
            services.AddEtcdSchedule<App>("[service]/a", "@daily").AddEtcdSchedule<App>("Orders/a", "@daily")));

        Assert.Contains("the schedule 'Orders/a'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task All_registrations_are_listed_once_and_the_first_is_the_default()
    {
        App app = await StartAsync("Orders", static services => Array.ForEach(["a", "b", "a", "c"], name => AddAll(services, name)));
        await PassAsync(1);

        Assert.Equal(["a", "b", "c"], app.Get<IEnumerable<IEtcdSchedule>>().Select(static s => s.Name).Order());
        Assert.Equal(["a", "b", "c"], app.Get<IEnumerable<IEtcdPartitions>>().Select(static p => p.Name).Order());
        Assert.Equal(["elections/a", "elections/b", "elections/c"], app.Get<IEnumerable<IEtcdLeaderElection>>().Select(static e => e.Name).Order());
        Assert.Equal(("a", "a", "elections/a"), (app.Get<IEtcdSchedule>().Name, app.Get<IEtcdPartitions>().Name, app.Get<IEtcdLeaderElection>().Name));
        Assert.Equal((3, 12), (app.Terms.Count, app.Partitions.Count));
    }
}
