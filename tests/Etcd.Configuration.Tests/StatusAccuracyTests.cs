using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using ShopOptions = Etcd.Configuration.Tests.ValidationTests.ShopOptions;

namespace Etcd.Configuration.Tests;

/// <summary>Goal: status and log say what the application really has, and why it does not have more.</summary>
public sealed class StatusAccuracyTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    [Fact]
    public async Task An_instance_without_validation_reports_that_it_runs_a_bad_revision()
    {
        await PutAsync("Shop/Limit", "5");
        WebApplication app = Build(Shop, static source => source.ReportAs = "orders");
        Assert.Equal(5, app.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().CurrentValue.Limit);
        var store = new EtcdSettingsStore(Client, Prefix);

        long bad = await PutAsync("Shop/Limit", "500");
        await UntilAsync(async () => (await store.GetRolloutAsync(Token)).Failing.Count == 1);

        EtcdRollout rollout = await store.GetRolloutAsync(Token);
        Assert.Equal((1, false, null), (rollout.Total, rollout.IsComplete, rollout.Failing[0].RejectedRevision));
        Assert.True(rollout.Failing[0].Revision >= bad);
        Assert.Equal(("500", EtcdConfigurationState.Failing), (app.Configuration["Shop:Limit"], StatusOf(app).State));

        WebApplication started = Build(Shop, static source => source.ReportAs = "other");
        Assert.Equal(EtcdConfigurationState.Failing, StatusOf(started).State);
        await ChangeAsync(started, ("Color", "red"));
        Assert.Equal(EtcdConfigurationState.Failing, StatusOf(started).State);
        await ChangeAsync(started, ("Shop/Limit", "5"));
        Assert.Equal(EtcdConfigurationState.Current, StatusOf(started).State);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_blocked_listener_is_named_and_does_not_hold_up_the_shutdown()
    {
        var clock = new FakeTimeProvider();
        using var entered = new SemaphoreSlim(0);
        using var never = new ManualResetEventSlim();
        WebApplication app = Build(static b => Shop(b.Services.AddEtcdConfiguration()), source => (source.TimeProvider, source.ReportAs) = (clock, "orders"));
        await app.StartAsync(Token);
        app.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().OnChange(_ =>
        {
            entered.Release();
            never.Wait(Token);
        });
        await PutAsync("Shop/Limit", "5");
        await entered.WaitAsync(Token);

        clock.Advance(TimeSpan.FromMinutes(5));

        Assert.Equal(EtcdConfigurationState.Blocked, StatusOf(app).State);
        Assert.StartsWith("A change listener", StatusOf(app).Problem!.Message, StringComparison.Ordinal);
        Assert.Single(Logged(16));
        var store = new EtcdSettingsStore(Client, Prefix);
        await UntilAsync(async () =>
        {
            clock.Advance(TimeSpan.FromSeconds(1));
            return (await store.GetRolloutAsync(Token)).Failing is [{ Problem: { } problem }] && problem.StartsWith("A change listener", StringComparison.Ordinal);
        });
        await app.StopAsync(Token);
        await Task.Run(() => app.DisposeAsync().AsTask(), Token).WaitAsync(Patience, Token);
        Assert.DoesNotContain(Log.GetSnapshot(), static r => r.Message.Contains("No contact", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Origins/0", "a", true)]
    [InlineData("Origins", "", true)]
    [InlineData("Origins/1", "only this one", false)]
    public async Task A_longer_list_of_a_lower_source_or_layer_is_warned_of_once(string key, string value, bool showsThrough)
    {
        await PutTogetherAsync(("low/Origins/0", "x"), ("low/Origins/1", "y"), ("high/" + key, value));

        WebApplication app = Build(
            static b => b.Configuration.AddInMemoryCollection([new("Hosts:0", "x"), new("Hosts:1", "y")]),
            source => source.Selections = [EtcdKeySelection.Prefix(Prefix + "low"), EtcdKeySelection.Prefix(Prefix + "high")]);
        await ChangeAsync(app, ("high/" + key.Replace("Origins", "Hosts", StringComparison.Ordinal), value));
        await ChangeAsync(app, ("high/Other", "1"));

        Assert.Equal(showsThrough ? ["Origins", "Hosts"] : [], Logged(50).Select(static message => message.Split('\'')[1]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Overriding_the_connection_string_of_the_environment_is_warned_of(bool followsAdvice)
    {
        string prefix = $"T{Guid.NewGuid():N}_";
        Environment.SetEnvironmentVariable(prefix + "ConnectionStrings__db", "Host=apphost");
        await PutTogetherAsync(("ConnectionStrings/db", "Host=localhost"), ("ConnectionStrings/other", "Host=localhost"));

        WebApplication app = Build(b =>
        {
            b.Configuration.AddEnvironmentVariables(prefix);
            b.Services.AddEtcdConfiguration();
        });
        if (followsAdvice)
            ((IConfigurationBuilder)app.Configuration).AddEnvironmentVariables(prefix);

        await app.StartAsync(Token);

        Assert.Equal(followsAdvice ? [] : ["ConnectionStrings:db"], Logged(51).Select(static message => message.Split('\'')[1]));
    }

    [Fact]
    public async Task A_YAML_tag_that_is_ignored_is_warned_of()
    {
        await PutAsync("db.yaml", "password: !secret db_pw");

        WebApplication app = Build(static _ => { }, source => source.Selections = [EtcdKeySelection.Prefix(Prefix, EtcdValueFormat.ByExtension)]);

        Assert.Equal("db_pw", app.Configuration["db:password"]);
        Assert.Contains("!secret", Assert.Single(Logged(52)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_validation_replaces_the_options_caches(bool validates)
    {
        WebApplication app = Build(b => Shop(validates ? b.Services.ValidateEtcdConfiguration() : b.Services), static source => source.ReportAs = "orders");

        Assert.All<object>(
            [app.Services.GetRequiredService<IOptions<ShopOptions>>(), app.Services.GetRequiredService<IOptionsMonitorCache<ShopOptions>>()],
            service => Assert.Equal(!validates, service.GetType().Assembly == typeof(Options).Assembly));
    }

    [Fact]
    public async Task The_check_before_a_save_leaves_nothing_of_the_saved_settings_in_the_caches()
    {
        string folder = Directory.CreateTempSubdirectory("etcd-truth-").FullName;
        await PutTogetherAsync(("Shop/Limit", "5"), ("Net/Timeout", "1"));
        await Start().DisposeAsync();
        await PutTogetherAsync(("Shop/Limit", "0"), ("Net/Timeout", "2"));

        WebApplication app = Start();

        Assert.Equal(2, app.Services.GetRequiredService<IOptions<AdvisoryRuleTests.NetOptions>>().Value.Timeout);
        Directory.Delete(folder, recursive: true);

        // Only the saved settings let the validator get as far as the other options.
        WebApplication Start() => Build(
            static b =>
            {
                b.Services.Configure<AdvisoryRuleTests.NetOptions>(b.Configuration.GetSection("Net"));
                b.Services.AddOptions<ShopOptions>().BindConfiguration("Shop")
                    .Validate<IOptions<AdvisoryRuleTests.NetOptions>>(static (shop, net) => shop.Limit > 0 && net.Value.Timeout > 0);
            },
            source => source.LastKnownGoodFile = Path.Combine(folder, "settings.json"));
    }

    private static void Shop(WebApplicationBuilder builder) => Shop(builder.Services);

    private static void Shop(IServiceCollection services) => services.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations();
}
