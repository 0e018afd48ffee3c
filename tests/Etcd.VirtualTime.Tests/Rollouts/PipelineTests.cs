using Etcd.Client;
using Etcd.Configuration;
using Etcd.Configuration.Tests.Suites;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting.Internal;
using static Etcd.Configuration.Tests.Suites.RolloutSuite;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>Goal: a pipeline's checks and imports are truthful with few permissions, with silent instances, and beside other people's changes.</summary>
public sealed class PipelineTests : ConfigurationSuite
{
    // The instances here read no setting.
    private static readonly EtcdRolloutOptions Endless = new() { Bake = TimeSpan.FromDays(1), AllowsUntried = true };

    protected override string Url => Member.Url;

    private EtcdSettingsStore Store => new(Client, Prefix, Time);

    [Fact]
    public async Task A_check_tells_absent_and_frozen_instances_from_a_rejection()
    {
        Assert.Equal(EtcdSettingsFailure.NoInstances, (await Assert.ThrowsAsync<EtcdConfigurationException>(() => CheckAsync(Store, "Color=blue"))).Failure);
        VirtualPort port = NewPort();
        Follow(RejectPink);
        Follow(static source => (source.ReportAs, source.InstanceName) = ("orders", "frozen"), port.Url);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 2);
        port.Hold();

        Assert.Equal(EtcdSettingsFailure.Timeout, (await CheckAsync(Store, "Color=blue", seconds: 2)).Failure);
        Assert.Equal(EtcdSettingsFailure.Rejected, (await CheckAsync(Store, "Color=pink", seconds: 2)).Failure);
        Assert.Contains("Warning: orders frozen did not check the candidate (stopped reporting).", (await CheckAsync(Store, "Color=blue")).Events);
    }

    [Fact]
    public async Task A_check_sees_all_layers_together_even_with_more_checks_than_a_report_holds()
    {
        Build(source => RejectPink(source.AddPrefix(Prefix + "common/").AddPrefix(Prefix + "orders/")));
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);

        string[] files = ["common__A=blue orders__B=blue", "common__A=pink orders__B=blue", "common__A=blue orders__B=pink"];
        await Task.WhenAll(Enumerable.Range(0, 50).Select(async i =>
            Assert.Equal(i % 3 == 0 ? null : EtcdSettingsFailure.Rejected, (await CheckAsync(Store, files[i % 3])).Failure)));
    }

    [Fact]
    public async Task The_permission_to_check_changes_nothing_that_an_instance_runs()
    {
        EtcdClient root = await EnableAuthAsync();
        EtcdClient ci = NewClient(await AddUserAsync(root, "ci", ["config/", "config-status/"], []));
        IConfigurationRoot instance = Build(
            static source => RejectPink(source.AddPrefix("config/")), await AddUserAsync(root, "app", ["config/", "config@rollout/"], ["config-status/"]));
        var store = new EtcdSettingsStore(ci, "config/", Time);
        await UntilAsync(async () => (await store.GetInstancesAsync(Token)).Count == 1);
        IEnumerable<string?> seen = Record(instance, () => instance["Color"]);
        Assert.Equal(EtcdSettingsFailure.Denied, (await Assert.ThrowsAsync<EtcdConfigurationException>(() => CheckAsync(store, "Color=blue"))).Failure);

        await root.Auth.GrantPermissionAsync("ci", EtcdPermissionType.Write, EtcdRange.Single("config@rollout/@check"), null, Token);
        string provider = (await ci.Kv.GetRangeAsync(EtcdRange.Prefix("config-status/"), null, Token)).Items[0].Key.ToString()[^8..];
        await using EtcdSession lease = await ci.Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), Token);
        string withCanary = $$"""
            {"id":"with-canary","scope":"config/","changes":[{"key":"config/Color","value":"blue","baseRevision":0}],
             "canaries":["{{provider}}"],"controls":[],"interval":"00:00:01","patience":"00:00:10"}
            """;
        await ci.Kv.PutAsync("config@rollout/@check", withCanary, new EtcdPutOptions { Lease = lease.LeaseId }, Token);
        await UntilAsync(async () => (await ci.Kv.GetAsync($"config-status/orders/a/{provider}", null, Token))!.Value.ToString().Contains("with-canary", StringComparison.Ordinal));

        Assert.Equal(EtcdRolloutPhase.Checked, (await CheckAsync(store, "Color=blue")).Phase);
        Assert.Equal(EtcdSettingsFailure.Rejected, (await CheckAsync(store, "Color=pink")).Failure);
        Assert.Empty(seen);
    }

    // This instance may read candidates only.
    [Fact]
    public async Task An_instance_that_takes_no_requests_is_checked_with_a_candidate_or_named()
    {
        EtcdClient root = await EnableAuthAsync();
        await root.Kv.PutAsync("config/doc", "red", null, Token);
        var editor = new EtcdSettingsStore(root, "config/", Time);
        var ci = new EtcdSettingsStore(NewClient(await AddUserAsync(root, "ci", ["config/", "config-status/"], ["config@rollout/doc@check"])), "config/", Time);
        IConfigurationRoot instance = Build(
            static source => RejectPink(source.AddKey("config/doc", section: "Color")),
            await AddUserAsync(root, "app", ["config/doc", "config@rollout/doc@candidate"], ["config-status/"]));
        await UntilAsync(async () => (await editor.GetInstancesAsync(Token)).Count == 1);
        const string Pink = "doc=pink", Blue = "doc=blue";

        EtcdRolloutProgress[] both = await Task.WhenAll(CheckAsync(editor, Pink), CheckAsync(editor, Blue));
        Assert.Equal((EtcdSettingsFailure.Rejected, null), (both[0].Failure, both[1].Failure));
        EtcdRolloutProgress denied = await CheckAsync(ci, Pink);
        Assert.Equal(EtcdSettingsFailure.Denied, denied.Failure);
        Assert.Contains("orders a did not check", denied.AbortReason);

        Task<EtcdRolloutProgress> rollout = editor.RollOutAsync(await ImportOfAsync(editor, Blue), "ann", null, Endless, Token);
        await UntilAsync(() => ProviderOf(instance).Status.RolloutId is not null);
        Assert.Equal(EtcdSettingsFailure.Busy, (await CheckAsync(editor, Pink)).Failure);
        await root.Auth.GrantPermissionAsync("app", EtcdPermissionType.Read, EtcdRange.Single("config@rollout/doc@check"), null, Token);
        await UntilAsync(async () => (await CheckAsync(ci, Pink)).Failure == EtcdSettingsFailure.Rejected);
        await editor.AbortRolloutAsync("ann", null, null, Token);
        Assert.Equal(EtcdSettingsFailure.Aborted, (await rollout).Failure);
    }

    [Theory]
    [InlineData("config/orders/", "config@history/")]
    [InlineData("config/orders/", "config@rollout/orders/")]
    [InlineData("config/", "config-status/")]
    [Trait("Category", "CI")]
    public async Task An_editor_of_a_subfolder_ends_a_rollout_of_its_parent(string layer, string readable)
    {
        EtcdClient root = await EnableAuthAsync();
        var all = new EtcdSettingsStore(root, "config/", Time);
        var own = new EtcdSettingsStore(NewClient(await AddUserAsync(root, "bob", [readable], ["config/orders/", "config@history/orders/"])), "config/orders/", Time);
        await own.ApplyAsync(await ImportOfAsync(own, "Color=red"), "bob", null, Token);
        Build(source => RejectPink(source.AddPrefix(layer)), $"Endpoints={Url};Username=root;Password=pw");
        await UntilAsync(async () => (await all.GetInstancesAsync(Token)).Count == 1);
        Task<EtcdRolloutProgress> rollout = all.RollOutAsync(await ImportOfAsync(all, "orders__Color=blue"), "ann", null, Endless, Token);
        await UntilAsync(async () => await all.GetRolloutProgressAsync(Token) is { BakesUntil: not null });

        Assert.Single((await own.ApplyAsync(await ImportOfAsync(own, "Color=red"), "bob", null, Token)).Warnings);
        await all.PromoteRolloutAsync(all: true, null, Token);

        Assert.Equal((EtcdSettingsFailure.Conflict, "red"), ((await rollout).Failure, (await own.ExportAsync(Token))["Color"]));
        Assert.Empty(await own.GetOverwrittenEditsAsync(await ImportOfAsync(own, "Color=green"), Token));
    }

    [Fact]
    public async Task An_editor_of_a_subfolder_turns_off_a_flag_to_which_a_rollout_of_its_parent_adds()
    {
        const string Flag = "FeatureManagement:Beta";
        EtcdClient root = await EnableAuthAsync();
        var all = new EtcdSettingsStore(root, "config/", Time);
        string bob = await AddUserAsync(root, "bob", ["config@history/"], ["config/orders/", "config@history/orders/"]);
        var own = new EtcdSettingsStore(NewClient(bob), "config/orders/", Time);
        await own.ApplyAsync(await EditAsync(own, $"{Flag}:EnabledFor:0:Name", "AlwaysOn"), "bob", null, Token);
        Build(source => RejectPink(source.AddPrefix("config/orders/")), $"Endpoints={Url};Username=root;Password=pw");
        await UntilAsync(async () => (await all.GetInstancesAsync(Token)).Count == 1);
        Task<EtcdRolloutProgress> rollout = all.RollOutAsync(await EditAsync(all, $"orders:{Flag}:RequirementType", "All"), "ann", null, Endless, Token);
        await UntilAsync(async () => await all.GetRolloutProgressAsync(Token) is { BakesUntil: not null });

        Assert.Single((await own.ApplyAsync(await EditAsync(own, $"{Flag}:Status", "Disabled"), "bob", null, Token)).Warnings);

        Assert.Equal(EtcdSettingsFailure.Conflict, (await rollout).Failure);

        Task<EtcdSettingsPlan> EditAsync(EtcdSettingsStore store, string name, string value) =>
            store.PlanEditAsync(new Dictionary<string, string?> { [name] = value }, Token);
    }

    [Theory]
    [InlineData("Color=blue", true)]
    [InlineData("Added=1", true)]
    [InlineData("Added=1", false)]
    public async Task The_previous_file_ends_a_rollout_although_another_setting_has_drifted(string candidate, bool isGradual)
    {
        await PutTogetherAsync(("Color", "red"), ("Size", "2"));
        Follow(RejectPink);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await ImportOfAsync(Store, candidate), "ann", null, Endless, Token);
        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { BakesUntil: not null });
        EtcdSettingsPlan previous = await ImportOfAsync(Store, "Color=red Size=1");

        await (isGradual ? Store.RollOutAsync(previous, "bob", null, Endless with { Bake = TimeSpan.Zero }, Token) : (Task)Store.ApplyAsync(previous, "bob", null, Token));

        Assert.Equal(EtcdRolloutPhase.Aborted, (await rollout).Phase);
        Assert.Equal(["1", "red"], (await Store.ExportAsync(Token)).Values.Order());
    }

    [Fact]
    public async Task A_canary_has_not_applied_the_previous_file_until_it_has_gone_back()
    {
        await PutAsync("Color", "red");
        VirtualPort port = NewPort();
        Follow(RejectPink, port.Url);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await ImportOfAsync(Store, "Color=blue"), "ann", null, Endless, Token);
        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { BakesUntil: not null });
        port.Hold();

        EtcdSettingsResult result = await Store.ApplyAsync(await ImportOfAsync(Store, "Color=red"), "bob", null, Token);

        Assert.Single((await Store.WaitForPropagationAsync(result, TimeSpan.FromMinutes(1), Token)).Vanished);
        Assert.Equal(EtcdRolloutPhase.Aborted, (await rollout).Phase);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Of_a_commit_and_an_import_of_the_previous_file_exactly_one_succeeds()
    {
        Follow(RejectPink);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        HashSet<bool> outcomes = [];
        for (int headStart = 0; headStart < 12; headStart++)
        {
            await PutAsync("Color", "red");
            EtcdSettingsPlan previous = await ImportOfAsync(Store, "Color=red");
            var baking = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            EtcdRolloutOptions options = Endless with { Bake = TimeSpan.Zero, OnProgress = progress => _ = progress.BakesUntil is not null && baking.TrySetResult() };
            Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await ImportOfAsync(Store, "Color=blue"), "ann", null, options, Token);
            await baking.Task;
            await Task.Delay(TimeSpan.FromMilliseconds(500 * headStart), Time, Token);

            bool isLate = await Xunit.Record.ExceptionAsync(() => Store.ApplyAsync(previous, "bob", null, Token)) is EtcdSettingsConflictException;

            Assert.Equal((isLate, isLate ? "blue" : "red"), ((await rollout).Failure is null, (await Store.ExportAsync(Token))["Color"]));
            outcomes.Add(isLate);
        }

        Assert.Equal(2, outcomes.Count);
    }

    [Fact]
    public async Task An_import_names_manual_edits_until_a_file_adopts_them()
    {
        await ImportAsync("Edited=1 Put=1 Deleted=1 Restored=1 Reverted=0 Plain=1 Sub__Imported=1");
        await Store.ApplyAsync(await Store.PlanRevertAsync((await ImportAsync("Reverted=1")).Revision, force: false, Token), "rob", null, Token);
        await Store.ApplyAsync(await Store.PlanEditAsync(Env("Edited=0 Restored=0"), Token), "eve", "Import is broken", Token);
        await PutTogetherAsync(("Put", "0"), ("Restored", "1"), ("Added", "0"));
        await Client.Kv.DeleteAsync(Prefix + "Deleted", Token);
        var sub = new EtcdSettingsStore(Client, Prefix + "Sub/", Time);
        await sub.ApplyAsync(await ImportOfAsync(sub, "Imported=0"), "ci", null, Token);

        Assert.Equal(["Added", "Deleted", "Edited eve", "Put", "Reverted rob"], await OverwrittenAsync());
        Assert.Empty((await ImportAsync("Put=0 Reverted=0")).Changes);
        Assert.Equal(["Added", "Deleted", "Edited eve"], await OverwrittenAsync());
        for (int change = 0; change < 101; change++)
            await ImportAsync($"Plain=x{change} Sub__Imported=0");
        Assert.Equal(["Added", "Deleted", "Edited"], await OverwrittenAsync());

        async Task<EtcdSettingsResult> ImportAsync(string text) => await Store.ApplyAsync(await ImportOfAsync(Store, text), "ci", null, Token);

        async Task<IEnumerable<string>> OverwrittenAsync() => (await Store.GetOverwrittenEditsAsync(
                await Store.PlanImportAsync(Env("Edited=2 Put=2 Deleted=2 Restored=2 Reverted=2 Plain=2 New=2 Sub__Imported=2"), prune: true, 0, Token), Token))
            .SelectMany(static edit => edit.Changes, (edit, change) => $"{change.Key[Prefix.Length..]} {edit.Author}".TrimEnd()).Order();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_first_import_without_changes_adopts_manual_edits(bool isPut)
    {
        await (isPut ? PutAsync("Color", "red") : (Task)Store.ApplyAsync(await Store.PlanEditAsync(Env("Color=red"), Token), "eve", null, Token));
        Assert.Single(await Store.GetOverwrittenEditsAsync(await ImportOfAsync(Store, "Color=blue"), Token));

        await Store.ApplyAsync(await ImportOfAsync(Store, "Color=red"), "ci", null, Token);

        Assert.Empty(await Store.GetOverwrittenEditsAsync(await ImportOfAsync(Store, "Color=blue"), Token));
    }

    // Entries stored before release 0.3.0 do not say whether they came from a file.
    [Theory]
    [InlineData("Import shop.json", 0)]
    [InlineData("Seed from shop.json", 0)]
    [InlineData("Winter sale", 1)]
    public async Task An_entry_without_the_file_flag_is_an_import_if_it_has_a_default_comment(string comment, int edits)
    {
        string entry = $$"""
            {"revision":0,"time":"2026-01-01T00:00:00Z","author":"ann","comment":"{{comment}}",
             "changes":[{"key":"shop/Color","oldValue":null,"newValue":"red"}]}
            """;
        EtcdOp[] stored =
            [EtcdOp.Put("shop/Color", "red"), EtcdOp.Put("shop@history/Color@value", "red"), EtcdOp.Put("shop@history/@1@change", entry)];
        await Client.Kv.CommitAsync(new EtcdTxn().Then(stored), null, Token);
        var store = new EtcdSettingsStore(Client, "shop/", Time);

        Assert.Equal("ann", Assert.Single(await store.GetHistoryAsync(Token)).Author);
        Assert.Equal(edits, (await store.GetOverwrittenEditsAsync(await ImportOfAsync(store, "Color=blue"), Token)).Count);
    }

    [Fact]
    public async Task A_reader_may_import_what_is_stored()
    {
        EtcdClient root = await EnableAuthAsync();
        await root.Kv.PutAsync("config/Color", "red", null, Token);
        var store = new EtcdSettingsStore(NewClient(await AddUserAsync(root, "ci", ["config/", "config@history/"], [])), "config/", Time);

        Assert.Empty((await store.ApplyAsync(await ImportOfAsync(store, "Color=red"), "ci", null, Token)).Changes);
    }

    [Fact]
    public async Task A_denied_rollout_names_all_prefixes_of_an_editor()
    {
        var store = new EtcdSettingsStore(NewClient(await AddUserAsync(await EnableAuthAsync(), "ci", [], ["config/"])), "config/", Time);
        EtcdSettingsPlan plan = await ImportOfAsync(store, "Color=red");

        Exception denied = await Assert.ThrowsAsync<EtcdConfigurationException>(() => store.RollOutAsync(plan, "ci", null, null, Token));

        Assert.Matches("'config@history/'.*'config@rollout/'", denied.Message);
    }

    [Fact]
    public async Task An_outdated_plan_ends_no_rollout()
    {
        await PutAsync("Color", "red");
        EtcdSettingsPlan outdated = await ImportOfAsync(Store, "Color=red Size=1");
        await PutAsync("Size", "2");
        Follow(RejectPink);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await ImportOfAsync(Store, "Color=blue"), "ann", null, Endless, Token);
        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { BakesUntil: not null });

        await Assert.ThrowsAsync<EtcdSettingsConflictException>(() => Store.RollOutAsync(outdated, "bob", null, null, Token));

        await Store.PromoteRolloutAsync(all: true, null, Token);
        Assert.Equal(EtcdRolloutPhase.Committed, (await rollout).Phase);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_service_does_not_start_without_its_environment_layer_and_keeps_its_values_if_it_loses_the_grant()
    {
        EtcdClient root = await EnableAuthAsync();
        var store = new EtcdSettingsStore(root, "config/", Time);
        await store.ApplyAsync(await ImportOfAsync(store, "orders__Color=sandbox"), "ci", null, Token);
        await root.Kv.PutAsync("config/orders@Production/Color", "green", null, Token);
        string app = await AddUserAsync(root, "app", ["config/common/", "config/Production/", "config/orders/"], ["config-status/"]);

        Assert.Contains("read config/orders@Production/", Assert.Throws<EtcdConfigurationException>(Start).Message, StringComparison.Ordinal);
        await root.Auth.GrantPermissionAsync("app", EtcdPermissionType.Read, EtcdRange.Prefix("config/orders@"), null, Token);
        IConfigurationRoot instance = Start();
        await root.Auth.RevokePermissionAsync("app", EtcdRange.Prefix("config/orders@"), null, Token);

        Assert.False(await ProviderOf(instance).ReloadAsync(Token));
        Assert.Equal("green", instance["Color"]);

        IConfigurationRoot Start() => Build(
            static source => source.AddLayers("config/", new HostingEnvironment { ApplicationName = "orders", EnvironmentName = "Production" }).Optional = true,
            app);
    }

    [Fact]
    public async Task A_purge_refuses_a_running_rollout_and_covers_an_aborted_one()
    {
        await PutAsync("Password", "current");
        IConfigurationRoot instance = Follow(RejectPink);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
        Task<EtcdRolloutProgress> rollout = Store.RollOutAsync(await ImportOfAsync(Store, "Password=hunter"), "ann", null, Endless, Token);
        await UntilAsync(() => instance["Password"] == "hunter");
        Assert.Equal(EtcdSettingsFailure.Busy, (await Assert.ThrowsAsync<EtcdConfigurationException>(() => Store.PurgeAsync(null, false, Token))).Failure);
        await Store.ApplyAsync(await ImportOfAsync(Store, "Password=current"), "bob", null, Token);

        await Store.PurgeAsync(null, false, Token);

        Assert.Equal(EtcdRolloutPhase.Aborted, (await rollout).Phase);
        Assert.DoesNotContain(
            (await Client.Kv.GetRangeAsync(EtcdRange.All, null, Token)).Items, static item => item.Value.Span.IndexOf("hunter"u8) >= 0);
    }

    [Fact]
    public async Task A_purge_names_the_history_that_it_cannot_reach()
    {
        EtcdClient editor = NewClient(await AddUserAsync(await EnableAuthAsync(), "ci", [], ["config/orders/", "config@history/orders/"]));
        await editor.Kv.PutAsync("config/orders/Password", "hunter", null, Token);

        Assert.Equal(["config@history/@"], (await new EtcdSettingsStore(editor, "config/orders/", Time).PurgeAsync(null, false, Token)).DeniedPrefixes);
    }

    private static async Task<EtcdRolloutProgress> CheckAsync(EtcdSettingsStore store, string text, int seconds = 30) =>
        await store.CheckAsync(await ImportOfAsync(store, text), "ci", new() { CheckTimeout = TimeSpan.FromSeconds(seconds) }, Token);

    private async Task<EtcdClient> EnableAuthAsync()
    {
        string root = await AddUserAsync(Client, "root", [], []);
        await Client.Auth.EnableAsync(null, Token);
        return NewClient(root);
    }

    /// <returns>The user's connection string.</returns>
    private async Task<string> AddUserAsync(EtcdClient admin, string name, string[] read, string[] write)
    {
        await admin.Auth.AddRoleAsync(name, null, Token);
        await admin.Auth.AddUserAsync(name, "pw", null, Token);
        await admin.Auth.GrantRoleAsync(name, name, null, Token);
        foreach (string key in read.Concat(write))
        {
            EtcdRange range = key.EndsWith('/') ? EtcdRange.Prefix(key) : EtcdRange.Single(key);
            await admin.Auth.GrantPermissionAsync(name, write.Contains(key) ? EtcdPermissionType.ReadWrite : EtcdPermissionType.Read, range, null, Token);
        }

        return $"Endpoints={Url};Username={name};Password=pw";
    }
}
