using Etcd.Browser.Permissions;
using Etcd.Browser.Settings;
using Etcd.Browser.Settings.Flags;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Testing;

namespace Etcd.Browser.Tests.Settings;

/// <summary>What the Settings page reads and writes, against a real member but without a web browser.</summary>
public sealed class SettingsTests : IAsyncLifetime
{
    private EtcdTestServer _etcd = null!;
    private EtcdClient _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdTestServer.StartAsync(new(), Cancel);
        _client = _etcd.CreateClient();
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Theory]
    [InlineData("flags/", "flags/New", "New", "OFF", "on")]
    [InlineData("c/", "c/FeatureManagement/New", "FeatureManagement:New", "1", "false")]
    [InlineData("c/", "c/FeatureManagement/New", "FeatureManagement:New:enabled", """{"enabled": "no"}""", """{"enabled": "true"}""")]
    [InlineData("c/", "c/a.json", "a:on", "{ /* é */ \"a\": {\"on\": true},\r\n\"on\": true, }", "{ /* é */ \"a\": {\"on\": true},\r\n\"on\": false, }")]
    [InlineData("c/a.json", "c/a.json", "list:1:on", """{"list": [{"on": false}, {"on": false}]}""", """{"list": [{"on": false}, {"on": true}]}""")]
    public async Task A_switch_changes_only_its_own_value(string layer, string key, string name, string before, string after)
    {
        await _client.Kv.PutAsync(key, before, null, Cancel);
        EtcdEffectiveSetting setting = (await ReadAsync(layer)).Settings.Single(s => s.Name == name);
        SettingDraft draft = await SettingDraft.OfAsync(_client, setting, null, Cancel);

        draft.Text = FlagSwitch.Flip(setting, draft.Text!);

        Assert.Equal([new(key, before, after)], (await draft.PlanAsync(_client, Cancel)).Changes);
    }

    [Fact]
    public async Task A_change_of_several_layers_is_one_item_that_reverts_whole()
    {
        var root = new EtcdSettingsStore(_client, "config/");
        var settings = new Dictionary<string, string?> { ["common:Host"] = "a", ["cart:Port"] = "1" };
        await root.ApplyAsync(await root.PlanEditAsync(settings, Cancel), "ann", null, Cancel);

        HistoryItem item = Assert.Single((await ReadAsync("config/common/", "config/cart/")).History.Items);

        Assert.Equal(("config/", "ann", 2), (item.Folder, item.Entry.Author, item.Entry.Changes.Count));
    }

    [Fact]
    public async Task An_instance_is_listed_once_and_is_pending_while_it_lacks_a_change_in_any_layer()
    {
        long first = (await _client.Kv.PutAsync("config/common/A", "1", null, Cancel)).Header.Revision;
        await _client.Kv.PutAsync("config/cart/B", "1", null, Cancel);
        foreach (string service in new[] { "cart", "stock" })
        {
            string report = $$"""{"service":"{{service}}","instance":"a","layers":["config/common/","config/{{service}}/"],"revision":{{first}}}""";
            await _client.Kv.PutAsync($"config-status/{service}/a/0", report, null, Cancel);
        }

        ServiceCatalog catalog = await ServiceCatalog.ReadAsync(_client, Access.Full, "config", Cancel);
        SettingsView view = await ReadAsync([.. catalog.Services[0].Layers]);

        Assert.Equal(["cart Pending", "stock Applied"], view.Instances.Items.Select(static i => $"{i.Report.Service} {i.State}"));
        Assert.Equal(["config/", "config/common/ config/cart/", "config/common/"], catalog.Folders.Select(static f => string.Join(' ', f.Layers)));
    }

    [Theory]
    [InlineData("c/FeatureManagement/New", """{"EnabledFor": [{"Name": "Hash", "Parameters": {"Salt": "hunter"}}]}""", true)]
    [InlineData("c/Tokens.json", """{"1": "hunter"}""", true)]
    [InlineData("c/Sentry", """ {"Dsn": "hunter"}""", true)]
    [InlineData("c/.env", "SALT=hunter", true)]
    [InlineData("c/Identity.json", """{"MaxTokens": 5, "PartitionKey": "tenant"}""", false)]
    [InlineData("c/FeatureManagement/PasswordReset", "on", false)]
    [InlineData("c/Mail.json", """{"Host": "smtp"}""", false)]
    [InlineData("c/Template", "{Timestamp} {Message}", false)]
    [Trait("Category", "CI")]
    public async Task The_table_and_the_diff_mask_the_same_values(string key, string text, bool isSecret)
    {
        await _client.Kv.PutAsync(key, text, null, Cancel);

        SettingsView view = await ReadAsync("c/");

        Assert.Equal((isSecret, isSecret), (view.Settings.Any(static s => s.MaskValue() != s.Value), EtcdSecrets.LooksSecret(key, text)));
    }

    [Fact]
    public async Task Settings_can_be_read_before_their_history()
    {
        await _client.Kv.PutAsync("c/a", "1", null, Cancel);
        var reader = new SettingsReader(_client, ["c/"]);

        SettingsView first = await reader.ReadAsync(withHistory: false, Cancel);
        SettingsView second = await reader.ReadAsync(Cancel);

        Assert.Equal(("1", true, 0), (Assert.Single(first.Settings).Value, first.History.IsLoading, first.History.Items.Count));
        Assert.Equal((false, 1), (second.History.IsLoading, second.History.Items.Count));
    }

    [Fact]
    public async Task A_single_key_is_shown_without_reading_its_oversized_folder()
    {
        await _client.Kv.PutAsync("data/a", "1", null, Cancel);
        await _client.Kv.PutAsync("data/b", "2", null, Cancel);

        SettingsView view = await new SettingsReader(_client, ["data/a"], keysMax: 1).ReadAsync(Cancel);

        Assert.Equal("1", Assert.Single(view.Settings).Value);
        Assert.StartsWith("'data/' has more than", view.History.Problem, StringComparison.Ordinal);
        Assert.Equal(view.History.Problem, view.Instances.Problem);
    }

    [Theory]
    [InlineData("FeatureManagement/Beta/EnabledFor/0/Name", "FeatureManagement:Beta", "false")]
    [InlineData("FeatureManagement/Beta", "FeatureManagement:Beta:EnabledFor:0:Name", "Percentage")]
    [InlineData("Origins/0", "Origins", "")]
    public async Task A_new_setting_deletes_the_shape_that_it_replaces(string oldKey, string name, string text)
    {
        await _client.Kv.PutAsync("c/" + oldKey, "true", null, Cancel);
        var draft = new SettingDraft("c/") { Name = name, Text = text };

        EtcdSettingsPlan plan = await draft.PlanAsync(_client, Cancel);

        Assert.Contains(new("c/" + oldKey, "true", null), plan.Changes);
        Assert.False(draft.Overwrites(plan));
    }

    [Theory]
    [InlineData("Types:text/css")]
    [InlineData("Types/text~slash~css")]
    public async Task A_name_with_a_slash_is_added_and_edited(string typed)
    {
        EtcdSettingsPlan added = await new SettingDraft("c/") { Name = typed, Text = "1" }.PlanAsync(_client, Cancel);
        await new EtcdSettingsStore(_client, "c/").ApplyAsync(added, "ann", null, Cancel);
        EtcdEffectiveSetting setting = Assert.Single((await ReadAsync("c/")).Settings);
        SettingDraft draft = await SettingDraft.OfAsync(_client, setting, null, Cancel);
        draft.Text = "2";

        Assert.Equal(("Types:text/css", false), (setting.Name, SettingDraft.IsInDocument(setting)));
        Assert.Equal([new("c/Types/text~slash~css", "1", "2")], (await draft.PlanAsync(_client, Cancel)).Changes);
    }

    [Fact]
    public async Task Rejected_changes_are_listed_with_the_values_in_use()
    {
        await _client.Kv.PutAsync("c/common/Shop.json", """{"Price": 25, "Name": "shop"}""", null, Cancel);
        long good = (await _client.Kv.PutAsync("c/common/Gone", "1", null, Cancel)).Revision;
        await _client.Kv.DeleteAsync(EtcdRange.Single("c/common/Gone"), null, Cancel);
        await _client.Kv.PutAsync("c/cart/New", "1", null, Cancel);
        long bad = (await _client.Kv.PutAsync("c/common/Shop.json", """{"Price": -5, "Name": "shop"}""", null, Cancel)).Revision;
        Assert.Empty(await RejectedAsync());

        foreach (string service in new[] { "cart", "stock" })
        {
            string report = $$"""
                {"service":"{{service}}","instance":"a","layers":["c/common/","c/{{service}}/"],"revision":{{good}},"rejectedRevision":{{bad}},"reason":"Range"}
                """;
            await _client.Kv.PutAsync($"config-status/{service}/a/0", report, null, Cancel);
        }

        Assert.Equal(["Gone: 1> on 2", "New: >1 on 1", "Shop:Price: 25>-5 on 2"], await RejectedAsync());
        await _client.Kv.CompactAsync(bad, null, Cancel);
        Assert.Equal(["New: ?>1 on 1", "Shop:Name: ?>shop on 2", "Shop:Price: ?>-5 on 2"], await RejectedAsync());

        async Task<IEnumerable<string>> RejectedAsync() => (await ReadAsync("c/common/", "c/cart/")).Rejected
            .Select(static r => $"{(r.Stored ?? r.InUse)!.Name}: {(r.IsKnown ? r.InUse?.Value : "?")}>{r.Stored?.Value} on {r.Instances}")
            .Order(StringComparer.Ordinal);
    }

    [Fact]
    public async Task Batched_edits_of_one_document_add_up_and_notice_another_change()
    {
        await _client.Kv.PutAsync("c/FeatureManagement.json", """{"A": true, "B": true}""", null, Cancel);
        var batch = new BatchDraft();
        foreach (StoredFlag flag in (await ReadAsync("c/")).Flags)
        {
            FlagDraft draft = await FlagDraft.OfAsync(_client, flag, batch, Cancel);
            draft.Flag.IsOn = false;
            batch.Add(draft, await draft.PlanAsync(_client, Cancel));
        }

        EtcdSettingsPlan plan = await batch.PlanAsync(_client, Cancel);

        Assert.Equal(("""{"A": false, "B": false}""", false), (Assert.Single(plan.Changes).NewValue, batch.Overwrites(plan)));
        await _client.Kv.PutAsync("c/FeatureManagement.json", """{"C": true}""", null, Cancel);
        Assert.True(batch.Overwrites(await batch.PlanAsync(_client, Cancel)));
    }

    [Fact]
    public async Task New_flags_of_a_batch_get_their_own_list_entries()
    {
        var batch = new BatchDraft();
        foreach (string name in new[] { "A", "B" })
        {
            var draft = new FlagDraft("c/", batch) { Name = name, IsListed = true };
            batch.Add(draft, await draft.PlanAsync(_client, Cancel));
        }

        await new EtcdSettingsStore(_client, "c/").ApplyAsync(await batch.PlanAsync(_client, Cancel), "ann", null, Cancel);

        Assert.Equal(["A", "B"], (await ReadAsync("c/")).Flags.Select(static flag => flag.Name));
    }

    [Theory]
    [InlineData("c/", "Two edits")]
    [InlineData("other/", "no folder in common")]
    public async Task Edits_that_cannot_be_one_change_are_refused(string folder, string reason)
    {
        var batch = new BatchDraft();
        Draft[] drafts = [new FlagDraft("c/") { Name = "A" }, new SettingDraft(folder) { Name = "FeatureManagement:A", Text = "true" }];

        EtcdConfigurationException refusal = await Assert.ThrowsAsync<EtcdConfigurationException>(async () =>
        {
            foreach (Draft draft in drafts)
                batch.Add(draft, await draft.PlanAsync(_client, Cancel));
            await batch.PlanAsync(_client, Cancel);
        });

        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_flags_change_has_the_name_that_the_flag_had_then()
    {
        const string Entry = "c/feature_management/feature_flags/1";
        long then = (await _client.Kv.PutAsync($"{Entry}/id", "Beta", null, Cancel)).Revision;
        long now = (await _client.Kv.PutAsync($"{Entry}/id", "Other", null, Cancel)).Revision;
        IGrouping<string, EtcdSettingChange> flag = FlagChange.Group([new($"{Entry}/enabled", "true", "false"), new($"{Entry}0/id", "A", "B")]).First();

        Assert.Single(flag);
        Assert.Equal(new("Beta", "On", "Off"), await FlagChange.ReadAsync(_client, flag, then, Cancel));
        await _client.Kv.CompactAsync(now, null, Cancel);
        Assert.Equal(new("1", null, null), await FlagChange.ReadAsync(_client, flag, then, Cancel));
    }

    [Fact]
    public async Task A_flag_that_is_off_is_not_blamed_for_its_unread_filters()
    {
        const string Switch = "c/FeatureManagement/A/EnabledFor", Filter = "c/FeatureManagement/A/conditions/client_filters/0/Name";
        await _client.Kv.PutAsync(Switch, "false", null, Cancel);
        await _client.Kv.PutAsync(Filter, "Region", null, Cancel);
        StoredFlag flag = Assert.Single((await ReadAsync("c/")).Flags);

        Assert.Empty(Unread(Filter).ProblemsOf(flag));
        Assert.NotEmpty(Unread(Filter, Switch).ProblemsOf(flag));

        static KeyEffects Unread(params string[] keys) =>
            new(keys.Select(static key => new EtcdKeyEffect { Key = key, Effect = EtcdSettingEffect.NotRead }));
    }

    private Task<SettingsView> ReadAsync(params string[] layers) => new SettingsReader(_client, layers).ReadAsync(Cancel);
}
