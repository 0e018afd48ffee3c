using System.Security.Cryptography;
using Etcd.Client;

namespace Etcd.Configuration.Tests.Suites;

public abstract partial class SettingsStoreSuite
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_purged_value_does_not_return_with_later_changes(bool deletesHistory)
    {
        var orders = new EtcdSettingsStore(Client, Prefix + "orders/");
        await ImportAsync("orders:Db:Password=hunter1 orders:Gone=hunter2");
        await ImportAsync("Db:Password=hunter3", store: orders);
        await ImportAsync("Password=hunter4", store: new(Client, Prefix + "orders/Db/"));
        await PutAsync("orders/Db/Password", "hunter5");
        await PutAsync("orders/Db/Password", "current");
        await DeleteAsync("orders/Gone");
        if (deletesHistory)
            await Client.Kv.DeleteAsync(EtcdRange.Prefix(Store.HistoryPrefix), null, Token);

        EtcdPurgeResult result = await orders.PurgeAsync(cancellationToken: Token);

        Assert.Equal([Prefix + "orders/Db/Password"], result.KeysInClear);
        Assert.DoesNotContain("hunter", string.Concat(await HistoryAsync()), StringComparison.Ordinal);
        await PutTogetherAsync(("orders/Gone", "back"), ("orders/Db/Password", "next"));
        await ImportAsync("Other=1");
        await ImportAsync("Other=1", store: orders);
        Assert.False(await HistoryHoldsAsync("hunter"u8.ToArray()));
    }

    [Fact]
    public async Task A_purge_of_one_section_keeps_the_rest_and_can_be_repeated()
    {
        await ImportAsync("Db:Password=hunter DbName=a");
        long replaced = (await ImportAsync("Db:Password=next")).Revision;
        long renamed = (await ImportAsync("DbName=b")).Revision;
        Assert.Contains("the setting 'Pasword'", await RefusalAsync(Store.PurgeAsync(["Db", "Pasword"], false, Token)), StringComparison.Ordinal);
        Assert.Equal(renamed, (await Store.PurgeAsync(["db"], dryRun: true, Token)).Revision);

        Assert.Equal([Prefix + "Db/Password"], (await Store.PurgeAsync(["db"], false, Token)).Keys);

        Assert.Empty((await Store.PurgeAsync(["db"], false, Token)).Keys);
        Assert.Equal(
            ["ann DbName:a>b", "ann Db/Password:(not recorded: old, purged)>next", "ann Db/Password:>(not recorded: new, purged) DbName:>a"],
            await HistoryAsync());
        Assert.Contains("purged", await RefusalAsync(RevertAsync(replaced)), StringComparison.Ordinal);
        await RevertAsync(renamed);
    }

    [Fact]
    public async Task A_purge_removes_hashes_but_remembers_manual_edits()
    {
        byte[] hash = SHA256.HashData("hunter"u8)[..8], hex = ((EtcdValue)Convert.ToHexStringLower(hash)).Span.ToArray();
        await Store.SeedAsync(Settings("Password=hunter A=1"), "ann", null, Token);
        await ImportAsync("Password=hunter B=1");
        await ImportAsync("C=1", store: new(Client, Prefix + "Sub/"));
        await DeleteAsync("Sub/C");
        await PutAsync("Password", "next");
        Assert.True(await HistoryHoldsAsync(hash) && await HistoryHoldsAsync(hex));

        await Store.PurgeAsync(cancellationToken: Token);

        Assert.False(await HistoryHoldsAsync(hash) || await HistoryHoldsAsync(hex));
        Assert.Equal(2, (await Store.GetOverwrittenEditsAsync(await Store.PlanImportAsync(Settings("Password=x B=2 Sub:C=1"), false, 0, Token), Token)).Count);
        Assert.Equal("A:1>2", Text((await Store.SeedAsync(Settings("Password=x A=2"), "ann", null, Token)).Changes));
    }

    [Fact]
    public async Task A_purge_names_other_keys_that_had_the_secret()
    {
        await ImportAsync("Password=hunter Url=redis://:hunter@cache Other=1");
        await ImportAsync("Password=next Url");

        Assert.Equal([Prefix + "Url"], (await Store.PurgeAsync(["Password"], false, Token)).KeysWithCopies);
    }

    [Fact]
    public async Task A_purge_names_other_keys_with_the_password_of_a_connection_string()
    {
        await PutTogetherAsync(("Db", "Host=primary;Password='hunter'"), ("Replica", "postgres://app:hunter@replica"), ("Other", "Host=primary;Password=another"));
        await ImportAsync("Db=next");

        Assert.Equal([Prefix + "Replica"], (await Store.PurgeAsync(["Db"], false, Token)).KeysWithCopies);
    }

    [Fact]
    public async Task A_value_whose_label_is_in_another_layer_is_masked()
    {
        EtcdSettingsResult result = await Store.SeedAsync(Settings("Upstream:Value=hunter Transforms:0:Set=hunter"), "ann", null, Token);

        Assert.Equal([true, true], result.Changes.Select(static change => change.IsSecret));
        Assert.StartsWith("Transforms:0:Set looks like a secret", Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_purge_that_races_with_a_put_fails()
    {
        await PutAsync("Password", "hunter");

        await Assert.ThrowsAsync<EtcdSettingsConflictException>(() => RacingWith(EtcdOp.Put(Prefix + "Password", "next")).PurgeAsync(cancellationToken: Token));
    }

    [Theory]
    [InlineData("Transforms:0:RequestHeader", "Transforms:0:Set", "X-Api-Key")]
    [InlineData("Match:Headers:0:Name", "Match:Headers:0:Values:0", "Authorization")]
    [InlineData("Upstream:HeaderName", "Upstream:HeaderValue", "Cookie")]
    [InlineData("env:0:name", "env:0:value", "DB_PASSWORD")]
    [InlineData("Tool:Args:0", "Tool:Args:1", "--password")]
    public async Task A_sibling_decides_on_masking_even_after_it_is_gone(string label, string field, string secretName)
    {
        await ImportAsync($"a:{label}={secretName} a:{field}=hunter1 b:{label}=Region b:{field}=north");
        EtcdSettingsPlan edit = await Store.PlanEditAsync(Settings($"a:{field}=hunter2 b:{field}=south"), Token);
        await Store.ApplyAsync(edit, "ann", null, Token);
        IReadOnlyList<EtcdEffectiveSetting> table = await new EtcdConfigurationSource().AddPrefix(Prefix).ExplainAsync(Client, Token);
        await ImportAsync($"a:{label}=Region a:{field}=west", prune: true);

        IReadOnlyList<EtcdSettingsHistoryEntry> history = await Store.GetHistoryAsync(Token);
        EtcdSettingsPlan revert = await Store.PlanRevertAsync(history[1].Revision, force: true, Token);
        Assert.Equal(new(edit.Changes[0].Key, "hunter1", "hunter2"), edit.Changes[0]);
        Assert.Equal([true, false], edit.Changes.Select(static change => change.IsSecret));
        Assert.Equal([true, false], history[1].Changes.Select(static change => change.IsSecret));
        Assert.Equal([secretName, "(secret)", "Region", "south"], table.Select(static s => s.MaskValue()).Where(static v => v != "(whole list)"));
        Assert.DoesNotContain(
            "hunter", Text(history.SelectMany(static e => e.Changes).Concat(revert.Changes).Select(static c => c.Mask())), StringComparison.Ordinal);
    }

    private async Task<bool> HistoryHoldsAsync(byte[] bytes) =>
        (await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Store.HistoryPrefix), null, Token)).Items.Any(item => item.Value.Span.IndexOf(bytes) >= 0);
}
