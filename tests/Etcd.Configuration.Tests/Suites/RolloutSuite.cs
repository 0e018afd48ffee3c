using System.Collections.Concurrent;
using Etcd.Client;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>Goal: a rollout reaches only its stage's instances, and ends in one commit or in none.</summary>
public abstract partial class RolloutSuite : ConfigurationSuite
{
    protected static readonly TimeSpan Forever = TimeSpan.FromDays(1);

    protected EtcdSettingsStore Store => new(Client, Prefix, Time);

    [Fact]
    public async Task A_good_change_reaches_each_service_stage_by_stage_without_a_flicker()
    {
        await PutAsync("Color", "red");
        IConfigurationRoot[] instances = await StartAsync("orders", "orders", "orders", "orders", "shop");
        ConcurrentQueue<string?>[] seen = [.. instances.Select(root => Record(root, () => root["Color"]))];

        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1,25%,50%", Forever);
        await UntilStageAsync(1);
        Assert.Equal((1, "blue"), (instances[..4].Count(root => root["Color"] == "blue"), instances[4]["Color"]));
        await PutAsync("Other", "1");
        await UntilAsync(() => instances.All(root => root["Other"] == "1"));
        Assert.True(await Store.PromoteRolloutAsync(cancellationToken: Token));
        await UntilStageAsync(3);
        Assert.Equal((3, "red"), (instances.Count(root => root["Color"] == "blue"), (await Store.ExportAsync(Token))["Color"]));
        string id = Assert.Single(await Store.GetRunningRolloutsAsync(Token)).Progress.Id;
        Assert.False(await Store.PromoteStageAsync(id, 1, Token));
        Assert.True(await Store.PromoteStageAsync(id, 3, Token));

        EtcdRolloutProgress end = await rollout;
        await UntilAsync(() => instances.All(root => ProviderOf(root).Status is { RolloutId: null } status && status.Revision >= end.Revision));
        EtcdSettingsHistoryEntry entry = (await Store.GetHistoryAsync(Token))[0];
        Assert.Equal((EtcdRolloutPhase.Committed, end.Revision, end.Id, null), (end.Phase, entry.Revision, entry.RolloutId, entry.AbortReason));
        Assert.All(instances, root => Assert.Equal("blue", root["Color"]));
        Assert.All(seen, values => Assert.DoesNotContain("red", values.SkipWhile(value => value != "blue")));
        Assert.Contains("Stage 1 of 3 (1) was promoted: there were no calls, and no other signal is worse.", end.Events);
        Assert.Equal(0, await Client.Kv.CountAsync(EtcdRange.Prefix(Store.CandidatePrefix), null, Token));
    }

    [Fact]
    public async Task An_abort_and_a_put_of_the_same_key_end_it_and_the_history_says_why()
    {
        await PutAsync("Color", "red");
        IConfigurationRoot[] instances = await StartAsync("orders", "orders");

        Task<EtcdRolloutProgress> aborted = RollOutAsync("blue", "1", Forever);
        await UntilStageAsync(1);
        await using IAsyncEnumerator<EtcdRolloutProgress> watch = Store.WatchRolloutAsync(Token).GetAsyncEnumerator(Token);
        Assert.True(await watch.MoveNextAsync());
        Assert.Contains("Another rollout", (await Assert.ThrowsAsync<EtcdConfigurationException>(() => RollOutAsync("green", "1", Forever))).Message);
        Assert.DoesNotContain(await Store.GetHistoryAsync(Token), static entry => entry.RolloutId is not null);
        Assert.True(await Store.AbortRolloutAsync("bob", "too blue", null, Token));
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(("Aborted by bob: too blue", "Aborted by bob: too blue"), ((await aborted).AbortReason, watch.Current.AbortReason));
        await UntilAsync(() => instances.All(root => root["Color"] == "red"));

        Task<EtcdRolloutProgress> overtaken = RollOutAsync("green", "100%", Forever);
        await UntilStageAsync(1);
        await PutAsync("Color", "black");
        Assert.Equal($"Someone changed {Prefix}Color meanwhile.", (await overtaken).AbortReason);
        await UntilAsync(() => instances.All(root => root["Color"] == "black"));

        IReadOnlyList<EtcdSettingsHistoryEntry> history = await Store.GetHistoryAsync(Token);
        Assert.Equal([null, (await overtaken).AbortReason, (await aborted).AbortReason, null], history.Select(static entry => entry.AbortReason));
        await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.PlanRevertAsync(history[1].Revision, force: true, Token));
    }

    /// <summary>For tests whose instances may neither read the color nor get calls.</summary>
    protected async Task<EtcdRolloutProgress> RollOutAsync(string color, string stages, TimeSpan bake, EtcdSettingsStore? store = null) => await (store ?? Store)
        .RollOutAsync(await PlanAsync(color), "ann", null, new() { Stages = EtcdRolloutStage.ParseList(stages), Bake = bake, AllowsUntried = true }, Token);

    protected Task<EtcdSettingsPlan> PlanAsync(string color) => ImportOfAsync(Store, $"Color={color}");

    /// <summary>Waits until a stage bakes, so that all its instances run the candidate.</summary>
    protected Task UntilStageAsync(int stage) =>
        UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { BakesUntil: not null } progress && progress.Stage == stage);

    protected Task UntilReportsAsync(int count) => UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == count);

    protected async Task<IConfigurationRoot[]> StartAsync(params string[] services)
    {
        IConfigurationRoot[] roots = [.. services.Select((service, i) => Follow(source => (source.ReportAs, source.InstanceName) = (service, $"i{i}")))];
        await UntilReportsAsync(roots.Length);
        return roots;
    }
}
