using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Tests.Suites;
using Microsoft.Extensions.Configuration;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: a wait names the instances that disappear, and succeeds only if they have shut down.</summary>
public sealed class DepartureTests : ConfigurationSuite
{
    protected override string Url => Member.Url;

    [Fact]
    public async Task A_large_fleet_that_stops_has_not_vanished()
    {
        var store = new EtcdSettingsStore(Client, Prefix, Time);
        EtcdSession session = await Client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(15), Token);
        await Task.WhenAll(Enumerable.Range(0, 300).Select(async i => await Client.Kv.PutAsync(
            $"config-status/orders/{i}/0",
            $$"""{"service":"orders","instance":"{{i}}","layers":["{{Prefix}}"],"revision":1}""",
            new EtcdPutOptions { Lease = session.LeaseId },
            Token)));

        Task<EtcdRollout> waiting = store.WaitForPropagationAsync(new(await PutAsync("Password", "new"), []), TimeSpan.FromMinutes(1), Token);
        await Task.Delay(TimeSpan.FromSeconds(1), Time, Token);
        await session.DisposeAsync();

        Assert.Equal(300, (await waiting).Stopped.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_instance_that_disappears_during_a_wait_is_named(bool isFrozen)
    {
        var store = new EtcdSettingsStore(Client, Prefix, Time);
        VirtualPort port = NewPort();
        await PutAsync("Password", "old");
        Follow(static source => (source.ReportAs, source.InstanceName) = ("orders", "a"));
        IConfigurationRoot late = Follow(source => (source.ReportAs, source.InstanceName, source.ReloadOnChange) = ("orders", "b", isFrozen), port.Url);
        await UntilAsync(async () => (await store.GetInstancesAsync(Token)).Count == 2);
        if (isFrozen)
            port.Hold();

        EtcdSettingsPlan plan = await store.PlanEditAsync(new Dictionary<string, string?> { ["Password"] = "new" }, Token);
        Task<EtcdRollout> waiting = store.WaitForPropagationAsync(await store.ApplyAsync(plan, "ann", null, Token), TimeSpan.FromMinutes(1), Token);
        await Task.Delay(TimeSpan.FromSeconds(20), Time, Token);
        if (!isFrozen)
            await ProviderOf(late).DisposeAsync();

        EtcdRollout rollout = await waiting;
        Assert.Equal("b", Assert.Single(isFrozen ? rollout.Vanished : rollout.Stopped).Instance);
        Assert.Equal((isFrozen ? 2 : 1, !isFrozen, "old"), (rollout.Total, rollout.IsComplete, late["Password"]));
    }
}
