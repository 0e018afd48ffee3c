using System.Text;
using Etcd.Client;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>Imports, edits and checks beside a rollout.</summary>
public abstract partial class RolloutSuite
{
    [Theory]
    [InlineData("import", "Color=blue")]
    [InlineData("import", "Added=1")]
    [InlineData("import and more", "Color=blue")]
    [InlineData("stages", "Color=blue")]
    [InlineData("edit", "Color=blue")]
    [InlineData("revert", "Color=blue")]
    [InlineData("parent", "Color=blue")]
    [InlineData("child", "Hat__Size=2")]
    [Trait("Category", "CI")]
    public async Task Storing_the_previous_values_ends_the_rollout(string how, string candidate)
    {
        var shop = new EtcdSettingsStore(Client, Prefix + "Shop/", Time);
        await PutTogetherAsync(("Shop/Color", "red"), ("Shop/Hat/Size", "1"));
        long green = await PutAsync("Shop/Color", "green");
        await PutAsync("Shop/Color", "red");
        IConfigurationRoot canary = (await StartAsync("orders"))[0];
        Task<EtcdRolloutProgress> rollout = shop.RollOutAsync(await ImportOfAsync(shop, candidate), "ann", null, new() { Bake = Forever }, Token);
        await UntilAsync(() => ProviderOf(canary).Status.RolloutId is not null);

        EtcdSettingsStore store = how switch { "parent" => Store, "child" => new(Client, Prefix + "Shop/Hat/", Time), _ => shop };
        EtcdSettingsPlan plan = await (how switch
        {
            "edit" => store.PlanEditAsync(Env("color=red"), Token),
            "revert" => store.PlanRevertAsync(green, force: false, Token),
            "parent" => ImportOfAsync(store, "Shop__Color=red"),
            "child" => ImportOfAsync(store, "Size=1"),
            "import and more" => ImportOfAsync(store, "Color=red Other=1"),
            _ => ImportOfAsync(store, "Color=red"),
        });
        EtcdRunningRollout running = Assert.Single(await store.GetRunningRolloutsAsync(Token));
        Assert.Equal((shop.Prefix, candidate.Split('=')[1]), (running.Prefix, Assert.Single(running.Changes).NewValue));
        await (how == "stages" ? (Task)store.RollOutAsync(plan, "bob", "back", null, Token) : store.ApplyAsync(plan, "bob", "back", Token));

        Assert.False(await shop.PromoteRolloutAsync(all: true, null, Token));
        Assert.Equal(("Superseded by bob: back", EtcdSettingsFailure.Conflict), ((await rollout).AbortReason, (await rollout).Failure));
        await UntilAsync(() => ProviderOf(canary).Status.RolloutId is null);
        Assert.Equal(("red", "1", null), (canary["Shop:Color"], canary["Shop:Hat:Size"], canary["Shop:Added"]));
    }

    [Fact]
    public async Task Checks_and_other_imports_run_beside_a_rollout()
    {
        await PutAsync("Color", "red");
        IConfigurationRoot canary = Follow(RejectPink);
        await UntilReportsAsync(1);
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", "1", Forever);
        await UntilStageAsync(1);
        IEnumerable<string?> seen = Record(canary, () => canary["Color"]);

        string[] colors = ["red", "green", "pink", "black", "pink", "white"];
        EtcdRolloutProgress[] checks = await Task.WhenAll(colors.Select(async color => await Store.CheckAsync(await PlanAsync(color), "ci", null, Token)));

        Assert.Equal([null, null, EtcdSettingsFailure.Rejected, null, EtcdSettingsFailure.Rejected, null], checks.Select(static check => check.Failure));
        Assert.Empty(seen);
        Assert.Contains("continues", Assert.Single((await Store.ApplyAsync(await ImportOfAsync(Store, "Other=1"), "bob", null, Token)).Warnings));
        Assert.True(await Store.PromoteRolloutAsync(all: true, null, Token));
        Assert.Equal(EtcdRolloutPhase.Committed, (await rollout).Phase);
        Assert.Empty(await Store.GetOverwrittenEditsAsync(await PlanAsync("green"), Token));
        Assert.Equal(0, await Client.Kv.CountAsync(EtcdRange.Prefix(Store.CandidatePrefix), null, Token));
    }

    /// <summary>Parses assignments that spaces separate.</summary>
    public static IReadOnlyDictionary<string, string?> Env(string text) =>
        EtcdSettingsFile.Parse(Encoding.UTF8.GetBytes(text.Replace(' ', '\n')), EtcdSettingsFormat.Env);

    public static async Task<EtcdSettingsPlan> ImportOfAsync(EtcdSettingsStore store, string text) =>
        (await store.PlanImportAsync(Env(text), cancellationToken: Token)).Waive(EtcdSettingsWaivers.ManualEdits);

    public static void RejectPink(EtcdConfigurationSource source)
    {
        (source.ReportAs, source.InstanceName, source.ReloadOnChange) = ("orders", "a", true);
        source.Selections = [.. source.Selections.Select(static selection => selection with { Parser = Parse })];

        static IEnumerable<KeyValuePair<string, string?>> Parse(EtcdKeyValue item) =>
            item.Value.ToString() == "pink" ? throw new FormatException() : [new("", item.Value.ToString())];
    }
}
