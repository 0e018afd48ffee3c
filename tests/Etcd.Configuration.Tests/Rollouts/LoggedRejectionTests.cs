using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>Goal: a library that only logs its refusal stops a rollout, and a fault that was there before stops none.</summary>
public sealed class LoggedRejectionTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private const string Policy = "ReverseProxy:Routes:all:AuthorizationPolicy";

    private EtcdSettingsStore Store => new(Client, Prefix);

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_route_that_YARP_refuses_aborts_each_attempt_unless_it_is_stored_or_expected()
    {
        await PutTogetherAsync(
            ("ReverseProxy/Routes/all/ClusterId", "c"), ("ReverseProxy/Routes/all/Match/Path", "{**rest}"),
            ("ReverseProxy/Clusters/c/Destinations/one/Address", "http://127.0.0.1:1"));
        WebApplication app = Build(
            static b => b.Services.AddReverseProxy().LoadFromConfig(b.Configuration.GetSection("ReverseProxy")), static source => source.ReportAs = "proxy");
        app.MapReverseProxy();
        await app.StartAsync(Token);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);

        Assert.Matches("The logger Yarp.* logged an error when it got the candidate", await RollOutAsync(Policy, "nobody"));
        Assert.NotNull(await RollOutAsync(Policy, "nobody"));
        Assert.Null(await RollOutAsync(Policy, "nobody", "errors"));
        Assert.Null(await RollOutAsync("Color", "red"));
    }

    private async Task<string?> RollOutAsync(string name, string value, params string[] expected) => (await Store.RollOutAsync(
        await Store.PlanEditAsync(new Dictionary<string, string?> { [name] = value }, Token),
        "ann",
        null,
        new() { Bake = TimeSpan.Zero, ExpectedEffects = expected, AllowsUntried = true, CheckTimeout = Patience, Patience = Patience },
        Token)).AbortReason;
}
