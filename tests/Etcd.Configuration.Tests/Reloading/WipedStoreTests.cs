using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Configuration.Reading;
using Etcd.Configuration.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting.Internal;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Configuration.Tests.Reloading;

/// <summary>
/// Goal: data that has taken the place of other data is noticed, told of, and used when it takes nothing away. Method: another member takes the
/// place of the one that was watched, empty or further on, of the same cluster's id or of another one.
/// </summary>
public sealed class WipedStoreTests : ConfigurationSuite
{
    private readonly ConcurrentQueue<Exception> _watchFailures = [];
    private readonly ConcurrentQueue<EtcdLoadExceptionContext> _loadFailures = [];
    private readonly FakeLogCollector _log = new();
    private InProcessMember? _member;
    private string _url = "";

    protected override string Url => _url;

    [Fact]
    public async Task Settings_follow_a_store_whose_data_was_replaced()
    {
        await StartAsync();
        IConfigurationRoot root = FollowSoon();
        long revision = ProviderOf(root).Status.Revision;

        await ReplaceAsync(anotherCluster: false);
        await PutAsync("Color", "red");

        await UntilAsync(() => root["Color"] == "red");
        Assert.True(ProviderOf(root).Status.Revision < revision);
        Assert.Contains(_log.GetSnapshot(), record => record.Exception is StoreReplacedException);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_new_store_is_used_when_it_has_every_setting_and_not_before(bool anotherCluster)
    {
        await StartAsync();
        IConfigurationRoot root = FollowSoon();
        // The watch runs then: one that is only beginning may meet the other store as one that has gone back.
        await PutAsync("Size", "1");
        await UntilAsync(() => root["Size"] == "1");
        ConcurrentQueue<string> seen = Record(root, () => $"{root["Color"]} {root["Size"]} {root["New"]}");
        EtcdConfigurationProvider provider = ProviderOf(root);

        await ReplaceAsync(anotherCluster);
        // The failure is told before the status names it.
        await UntilAsync(() => provider.Status.Problem is EtcdConfigurationException);

        Assert.Equal(("blue 9", "1"), (root["Color"], root["Size"]));
        Assert.Equal(anotherCluster, _watchFailures.Any(failure => failure.Message.Contains("responded instead of", StringComparison.Ordinal)));
        Assert.NotEmpty(_watchFailures);
        Assert.True(_loadFailures.First() is { IsReload: true, Exception: EtcdConfigurationException });
        HealthReportEntry health = await CheckAsync(root);
        Assert.Equal(HealthStatus.Degraded, health.Status);
        Assert.Contains("the settings stay as they were", health.Description, StringComparison.Ordinal);

        // Filled key by key: the first ones alone would take others away.
        await PutAsync("Color", "red");
        await UntilAsync(() => _loadFailures.Count >= 2);
        await PutAsync("New", "x");
        await UntilAsync(() => _loadFailures.Count >= 3);
        Assert.False(await provider.ReloadAsync(Token));
        Assert.Empty(seen);
        await PutAsync("Size", "2");

        await UntilAsync(() => !seen.IsEmpty);
        Assert.Equal(["red 2 x"], seen);
        Assert.Null(provider.Status.Problem);
        // A second without a word would be too long a silence.
        await UntilAsync(async () => (await CheckAsync(root)).Status == HealthStatus.Healthy);

        // It is the store now, in which a key may go.
        await Client.Kv.DeleteAsync(Prefix + "Size", Token);
        await UntilAsync(() => root["Size"] is null);
    }

    [Fact]
    public async Task A_cluster_that_is_further_on_is_not_taken_for_the_one_before()
    {
        await StartAsync();
        IConfigurationRoot root = FollowSoon();
        long revision = ProviderOf(root).Status.Revision;

        await ReplaceAsync(anotherCluster: true);
        for (int i = 0; i < 20; i++)
            await Client.Kv.PutAsync("elsewhere", "x", null, Token);

        long last = await PutAsync("Color", "red");

        Assert.True(last > revision);
        await UntilAsync(() => root["Color"] == "red");
        Assert.NotEmpty(_watchFailures);
        Assert.Null(ProviderOf(root).Status.Problem);
    }

    /// <summary>Neither id nor revision tells it apart, only what it has. Its changes alone would make a mixture of two stores.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_store_that_has_passed_the_old_revision_is_not_taken_for_the_one_before(bool filledAlike)
    {
        await StartAsync();
        await PutAsync("Size", "1");
        FaultProxy proxy = NewProxy();
        IConfigurationRoot root = FollowSoon(proxy.Url);
        ConcurrentQueue<string> seen = Record(root, () => $"{root["Color"]} {root["Size"]}");
        long revision = ProviderOf(root).Status.Revision;
        await proxy.RefuseAsync();
        proxy.Reset();

        await ReplaceAsync(anotherCluster: false);
        for (int i = 0; i < 10; i++)
            await PutAsync(filledAlike ? "Color" : "Other", $"green {i}");

        await PutAsync("Size", "1");
        long last = await PutAsync("Color", "red");
        proxy.Accept();

        await UntilAsync(() => !seen.IsEmpty);
        Assert.True(last > revision);
        Assert.Equal(["red 1"], seen);
        Assert.Equal(filledAlike ? null : "green 9", root["Other"]);
        Assert.Contains(_watchFailures, failure => failure.Message.Contains("has different data at revision", StringComparison.Ordinal));
        Assert.Null(ProviderOf(root).Status.Problem);
    }

    [Fact]
    public async Task Without_a_watch_a_reload_that_meets_another_cluster_fails_until_all_settings_are_there()
    {
        await StartAsync();
        IConfigurationRoot root = Build(source =>
        {
            source.AddPrefix(Prefix);
            source.OnLoadException = _loadFailures.Enqueue;
        });
        await ReplaceAsync(anotherCluster: true);
        await PutAsync("Other", "x");

        Assert.False(await ProviderOf(root).ReloadAsync(Token));
        Assert.Equal("blue 9", root["Color"]);
        Assert.Single(_loadFailures);

        await PutAsync("Color", "red");
        Assert.True(await ProviderOf(root).ReloadAsync(Token));
        Assert.Equal(("red", "x"), (root["Color"], root["Other"]));
    }

    [Fact]
    public async Task A_store_that_is_wiped_while_access_is_denied_takes_no_layer_away()
    {
        await StartAsync();
        await PutAsync("common/Size", "1");
        await Client.Auth.AddRoleAsync("app", null, Token);
        await Client.Auth.GrantPermissionAsync("app", EtcdPermissionType.Read, EtcdRange.Prefix(Prefix), null, Token);
        foreach (string user in (string[])["root", "app"])
        {
            await Client.Auth.AddUserAsync(user, "pw", null, Token);
            await Client.Auth.GrantRoleAsync(user, user, null, Token);
        }

        await Client.Auth.EnableAsync(null, Token);
        IConfigurationRoot root = Build(
            source =>
            {
                source.AddLayers(Prefix, new HostingEnvironment { ApplicationName = "app", EnvironmentName = "Production" });
                (source.ReloadOnChange, source.LoggerFactory, source.OnWatchException) = (true, _log.Factory, static _ => TimeSpan.FromMilliseconds(20));
            },
            $"Endpoints={Url};Username=app;Password=pw");
        await NewClient($"Endpoints={Url};Username=root;Password=pw").Auth.RevokeRoleAsync("app", "app", null, Token);
        await UntilAsync(() => _log.Warnings.Any());

        await ReplaceAsync(anotherCluster: false);

        await UntilAsync(() => root["Size"] is null || ProviderOf(root).Status.Problem is EtcdConfigurationException);
        Assert.Equal("1", root["Size"]);
    }

    private async Task StartAsync()
    {
        _member = Keep(await InProcessMember.StartAsync());
        _url = _member.Url;
        for (int i = 0; i < 10; i++)
            await PutAsync("Color", $"blue {i}");
    }

    private async Task ReplaceAsync(bool anotherCluster)
    {
        await _member!.StopAsync();
        Keep(await InProcessMember.StartAsync(
            _url, options => anotherCluster ? options with { InitialClusterToken = "another" } : options));
    }

    private IConfigurationRoot FollowSoon(string? url = null) => Follow(
        source =>
        {
            source.LoggerFactory = _log.Factory;
            source.StaleAfter = TimeSpan.FromSeconds(1);
            source.OnLoadException = _loadFailures.Enqueue;
            source.OnWatchException = context =>
            {
                _watchFailures.Enqueue(context.Exception);
                return TimeSpan.FromMilliseconds(20);
            };
        },
        url);

    private static async Task<HealthReportEntry> CheckAsync(IConfiguration configuration)
    {
        var services = new ServiceCollection();
        services.AddLogging().AddSingleton(configuration).AddHealthChecks().AddEtcdConfiguration();
        await using ServiceProvider provider = services.BuildServiceProvider();
        HealthReport report = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);
        return report.Entries["Etcd.Configuration"];
    }
}
