using Etcd.Client;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Tests.Suites;

/// <summary>Goal: imports, edits and seeds are atomic and overwrite no concurrent change. The other parts cover history and instances.</summary>
public abstract partial class SettingsStoreSuite : ConfigurationSuite
{
    private EtcdSettingsStore Store => new(Client, Prefix);

    [Fact]
    public async Task A_thousand_settings_arrive_in_one_reload_and_revert_in_one()
    {
        IConfigurationRoot root = Follow();
        IEnumerable<int> seen = Record(root, () => root.AsEnumerable().Count(pair => pair.Value == "new"));
        await ImportAsync(Many(1000, "new"));
        await UntilAsync(() => seen.Any());
        long second = (await ImportAsync(Many(500, "newer"), prune: true)).Revision;
        await UntilAsync(() => seen.Count() == 2);
        await RevertAsync(second);
        await UntilAsync(() => seen.Count() == 3);

        Assert.Equal([1000, 0, 1000], seen);
    }

    [Theory]
    [InlineData(500)]
    [InlineData(2000)]
    [Trait("Category", "CI")]
    public async Task An_import_that_does_not_fit_is_refused_whole(int valueBytes)
    {
        Assert.Contains("as one document", await RefusalAsync(ImportAsync(Many(1000, new string('x', valueBytes)))));
        Assert.Equal("", await StateAsync());
        Assert.Empty(await HistoryAsync());
    }

    [Fact]
    public async Task An_import_reuses_keys_and_prunes_only_on_request()
    {
        await PutTogetherAsync(("shop/limit", "1"), ("Same", "x\n"), ("Other", "1"), ("OTHER", "2"), ("Null", "1"));

        Assert.Equal("Null:1> shop/limit:1>2", Text((await ImportAsync("Shop:Limit=2 Same=x Null")).Changes));
        Assert.Equal("OTHER:2> Other:1>", Text((await ImportAsync("Shop:Limit=2 Same=x", prune: true)).Changes));
        Assert.Equal("Types/text~slash~css:>1", Text((await ImportAsync("Types:text/css=1")).Changes));
        Assert.Contains("'a~slash~b' cannot be a key", await RefusalAsync(ImportAsync("a~slash~b=1")));
    }

    [Theory]
    [InlineData("S:150", "theirs")]
    [InlineData("S:150", null)]
    [InlineData("New", "theirs")]
    public async Task A_change_just_before_the_commit_is_not_overwritten(string name, string? value)
    {
        await ImportAsync(Many(200, "old"));
        string key = Prefix + name.Replace(':', '/');
        EtcdSettingsStore store = RacingWith(value is null ? EtcdOp.Delete(key) : EtcdOp.Put(key, value));
        EtcdSettingsPlan plan = await store.PlanImportAsync(Settings(Many(200, "mine")), true, 0, Token);

        Assert.Equal([key], (await Assert.ThrowsAsync<EtcdSettingsConflictException>(() => store.ApplyAsync(plan, "ann", null, Token))).Keys);
        Assert.DoesNotContain("mine", await StateAsync());
    }

    [Fact]
    public async Task An_edit_conflicts_only_on_its_own_settings()
    {
        EtcdSettingsStore store = RacingWith(EtcdOp.Put(Prefix + "b", "theirs"));
        EtcdSettingsPlan late = await store.PlanEditAsync(Settings("B=1"), Token);
        await store.ApplyAsync(await store.PlanEditAsync(Settings("A=1"), Token), "ann", null, Token);

        await Assert.ThrowsAsync<EtcdSettingsConflictException>(() => store.ApplyAsync(late, "ann", null, Token));
        Assert.Equal(["ann A:>1", "outside b:>theirs"], await HistoryAsync());
    }

    [Fact]
    public async Task Seeding_follows_the_file_but_keeps_edits_and_deletions()
    {
        await PutAsync("Before", "theirs");
        await SeedAsync("Before=1 Deleted=1 Dropped=1 Edited=1 Follows=1 Kept=1");
        await PutTogetherAsync(("Edited", "theirs"), ("Kept", "theirs"));
        await DeleteAsync("Deleted");
        await CompactAsync();

        const string Next = "Added=2 Before=2 Deleted=2 Edited=2 Follows=2";
        EtcdSettingsResult[] results = await Task.WhenAll(SeedAsync(Next), SeedAsync(Next), SeedAsync(Next));

        Assert.Equal("Added=2 Before=theirs Edited=theirs Follows=2 Kept=theirs", await StateAsync());
        Assert.Equal(Assert.Single(results, result => result.Changes.Count > 0).Revision, (await SeedAsync(Next)).Revision);

        Task<EtcdSettingsResult> SeedAsync(string settings) => Store.SeedAsync(Settings(settings), "host", null, Token);
    }

    /// <summary>Parses "A=1 B", where B is null.</summary>
    private static Dictionary<string, string?> Settings(string text) =>
        text.Split(' ').Select(setting => setting.Split('=')).ToDictionary(parts => parts[0], parts => parts.ElementAtOrDefault(1));

    private static string Many(int count, string value) => string.Join(' ', Enumerable.Range(0, count).Select(i => $"S:{i}={value}"));

    private static async Task<string> RefusalAsync(Task call) => (await Assert.ThrowsAsync<EtcdConfigurationException>(() => call)).Message;

    private string Text(IEnumerable<EtcdSettingChange> changes) =>
        string.Join(' ', changes.Select(change => $"{change.Key[Prefix.Length..]}:{change.OldValue}>{change.NewValue}"));

    private async Task<string> StateAsync() =>
        string.Join(' ', (await Store.ExportAsync(Token)).Select(pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal));

    private async Task<EtcdSettingsResult> ImportAsync(string settings, bool prune = false, EtcdSettingsStore? store = null)
    {
        store ??= Store;
        EtcdSettingsPlan plan = await store.PlanImportAsync(Settings(settings), prune, 0, Token);
        return await store.ApplyAsync(plan.Waive(EtcdSettingsWaivers.ManualEdits), "ann", "why", Token);
    }

    private async Task<long> DeleteAsync(string key) => (await Client.Kv.DeleteAsync(EtcdRange.Single(Prefix + key), null, Token)).Revision;

    private async Task CompactAsync() => await Client.Kv.CompactAsync((await Client.Kv.PutAsync("other", "", null, Token)).Revision, null, Token);

    /// <summary>A store whose first commit is preceded by someone else's write.</summary>
    private EtcdSettingsStore RacingWith(EtcdOp write)
    {
        int commits = 0;
        IEtcdKv kv = InterceptingProxy.Create(
            Client.Kv, (name, _, call) => name == nameof(IEtcdKv.CommitAsync) && commits++ == 0 ? InterceptingProxy.Answer(RaceAsync(call)) : call());
        return new(InterceptingProxy.Create<IEtcdClient>(Client, (name, _, call) => name == "get_Kv" ? kv : call()), Prefix);

        async ValueTask<EtcdTxnResult> RaceAsync(Func<object?> commit)
        {
            await Client.Kv.CommitAsync(new EtcdTxn().Then(write), null, Token);
            return await (ValueTask<EtcdTxnResult>)commit()!;
        }
    }
}
