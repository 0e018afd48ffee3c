using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using ShopOptions = Etcd.Configuration.Tests.Validation.ValidationTests.ShopOptions;

namespace Etcd.Configuration.Tests.Diagnostics;

/// <summary>Goal: status and log say what the application really has, and why it does not have more.</summary>
public sealed class StatusAccuracyTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    [Fact]
    public async Task Options_that_validation_cannot_cover_are_reported_as_failing()
    {
        await PutAsync("Limit", "5");
        WebApplication app = Build(static _ => { }, static source => source.ReportAs = "orders");
        Record(app.Configuration, () => app.Configuration.GetValue<int>("Limit"));
        var store = new EtcdSettingsStore(Client, Prefix);

        await PutAsync("Limit", "hunter2");
        await UntilAsync(async () => (await store.GetRolloutAsync(Token)).Failing.Count == 1);

        Assert.Equal(EtcdConfigurationState.Failing, StatusOf(app).State);
        Assert.DoesNotContain("hunter2", string.Concat(Log.GetSnapshot().Select(static r => r.Message + r.Exception)), StringComparison.Ordinal);
        await ChangeAsync(app, ("Limit", "6"));
        Assert.Equal(EtcdConfigurationState.Current, StatusOf(app).State);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_blocked_listener_is_named()
    {
        var clock = new FakeTimeProvider();
        using var entered = new SemaphoreSlim(0);
        var released = new ManualResetEventSlim();
        WebApplication app = Build(Shop, source => (source.TimeProvider, source.ReportAs) = (clock, "orders"));
        await app.StartAsync(Token);
        app.Services.GetRequiredService<IOptionsMonitor<ShopOptions>>().OnChange(_ =>
        {
            entered.Release();
            released.Wait(Token);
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
        released.Set();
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

        WebApplication app = Build(b => b.Configuration.AddEnvironmentVariables(prefix));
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

    private static void Shop(WebApplicationBuilder builder) => builder.Services.AddOptions<ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations();
}
