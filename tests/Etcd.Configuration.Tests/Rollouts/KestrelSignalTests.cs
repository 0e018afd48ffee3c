using Microsoft.AspNetCore.Builder;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>Goal: the 500 that Kestrel makes of an exception counts against a candidate. The other rollout tests are in Etcd.VirtualTime.Tests.</summary>
public sealed class KestrelSignalTests(OurEtcd etcd) : ApplicationSuite(etcd)
{
    [Fact]
    public async Task Unhandled_exceptions_abort_a_rollout()
    {
        await PutAsync("Color", "red");
        var store = new EtcdSettingsStore(Client, Prefix);
        WebApplication app = Build(static _ => { }, static source => (source.ReportAs, source.InstanceName) = ("orders", "a"));
        app.MapGet("/", () => app.Configuration["Color"] == "red" ? "red" : throw new InvalidOperationException());
        await app.StartAsync(Token);
        await UntilAsync(async () => (await store.GetInstancesAsync(Token)).Count == 1);
        using var http = new HttpClient();

        Task<EtcdRolloutProgress> rollout = store.RollOutAsync(
            await store.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = "blue" }, Token),
            "ann",
            null,
            new() { Bake = Patience, CheckTimeout = Patience, Patience = Patience, Interval = TimeSpan.FromMilliseconds(100) },
            Token);
        await UntilAsync(async () =>
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(app.Urls.First()), Token);
            return rollout.IsCompleted;
        });

        Assert.StartsWith("HTTP requests of orders a: ", (await rollout).AbortReason);
    }
}
