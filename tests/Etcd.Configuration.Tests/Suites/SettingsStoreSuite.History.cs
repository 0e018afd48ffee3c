using Etcd.Client;

namespace Etcd.Configuration.Tests.Suites;

public abstract partial class SettingsStoreSuite
{
    [Fact]
    public async Task The_history_outlives_compaction_and_lies_outside_the_top_folder()
    {
        var clock = new FakeTimeProvider();
        long keys = await Client.Kv.CountAsync(EtcdRange.Prefix("t/"), null, Token);
        await ImportAsync("A=1 B=1");
        long second = (await ImportAsync("A=2 C=2", prune: true, new(Client, Prefix, clock))).Revision;
        await ImportAsync("D=3");
        await CompactAsync();
        await RevertAsync(second);

        Assert.Equal(["bob A:2>1 B:>1 C:2>", "ann D:>3", "ann A:1>2 B:1> C:>2", "ann A:>1 B:>1"], await HistoryAsync());
        EtcdSettingsHistoryEntry entry = (await Store.GetHistoryAsync(Token))[2];
        Assert.Equal((second, clock.GetUtcNow(), "why"), (entry.Revision, entry.Time, entry.Comment));
        Assert.Equal("A=1 B=1 D=3", await StateAsync());
        Assert.Equal(keys + 3, await Client.Kv.CountAsync(EtcdRange.Prefix("t/"), null, Token));
    }

    [Fact]
    public async Task Plain_writes_show_one_by_one_and_the_next_change_records_them()
    {
        long[] revisions = [(await ImportAsync("A=1 B=1")).Revision, await PutAsync("A", "2"), await DeleteAsync("B"), await PutAsync("A", "3")];
        string[] expected = ["outside A:2>3", "outside B:1>", "outside A:1>2", "ann A:>1 B:>1"];
        Assert.Equal(expected, await HistoryAsync());
        Assert.Equal(revisions, (await Store.GetHistoryAsync(Token)).Select(entry => entry.Revision).Reverse());

        await RevertAsync(revisions[^1]);
        await CompactAsync();

        Assert.Equal(expected.Prepend("bob A:3>2"), await HistoryAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_deleted_folder_can_be_restored(bool compact)
    {
        await ImportAsync("A=1 B=1");
        await Client.Kv.DeleteAsync(EtcdRange.Prefix(Prefix), null, Token);
        if (compact)
            await CompactAsync();

        await RevertAsync((await Store.GetHistoryAsync(Token))[0].Revision);

        Assert.Equal(["bob A:>1 B:>1", "outside A:1> B:1>", "ann A:>1 B:>1"], await HistoryAsync());
    }

    [Fact]
    public async Task A_revert_neither_guesses_an_old_value_nor_overwrites_a_later_change()
    {
        await ImportAsync("A=1");
        await PutAsync("B", "1");
        long unknown = await PutAsync("B", "2");
        long known = await PutAsync("A", "2");
        await CompactAsync();
        await ImportAsync("A=3");

        Assert.Contains("was not recorded", await RefusalAsync(RevertAsync(unknown)));
        Assert.Contains("has no change", await RefusalAsync(RevertAsync(1)));
        await Assert.ThrowsAsync<EtcdSettingsConflictException>(() => RevertAsync(known));
        await RevertAsync(known, force: true);
        Assert.Equal("A=1 B=2", await StateAsync());
    }

    [Fact]
    public async Task Parent_and_child_see_each_others_changes()
    {
        var child = new EtcdSettingsStore(Client, Prefix + "a");
        await ImportAsync("a:X=1 b:X=1");
        await ImportAsync("X=2", store: child);

        Assert.Equal(["ann a/X:1>2", "ann a/X:>1 b/X:>1"], await HistoryAsync());
        Assert.Equal(["ann a/X:1>2", "ann a/X:>1"], await HistoryAsync(child));
    }

    [Fact]
    public async Task The_history_keeps_a_hundred_changes()
    {
        await Task.WhenAll(Enumerable.Range(0, 110).Select(i => PutAsync($"S/{i}", "1")));
        await ImportAsync("A=1");
        await ImportAsync("A=2");

        string[] history = await HistoryAsync();
        Assert.Equal((100, "ann A:1>2", "ann A:>1"), (history.Length, history[0], history[1]));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Large_and_binary_values_do_not_block_an_edit_and_expire_by_size()
    {
        await Task.WhenAll(Enumerable.Range(0, 25).Select(i => PutAsync($"S/{i}", new string('x', 90_000))));
        await PutAsync("Huge", new string('x', 1_000_000));
        await PutAsync("Binary", new byte[] { 0xFF });
        await Client.Kv.PutAsync(Store.HistoryPrefix + "@stray@change", "{}", null, Token);
        await CompactAsync();
        await ImportAsync("A=1");

        string[] history = await HistoryAsync();
        Assert.All(history[1..3], entry => Assert.Contains("(not recorded: ", entry));
        Assert.Equal(3 + (2 * 1024 * 1024 / 90_000), history.Length);
        Assert.Contains("Binary' is not text", await RefusalAsync(StateAsync()));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_history_needs_its_own_permission_and_grants_none_on_the_settings()
    {
        await ImportAsync("A=1");
        await Client.Auth.AddUserAsync("root", "pw", null, Token);
        await Client.Auth.GrantRoleAsync("root", "root", null, Token);
        await Client.Auth.AddUserAsync("app", "pw", null, Token);
        await Client.Auth.AddRoleAsync("app", null, Token);
        await Client.Auth.GrantRoleAsync("app", "app", null, Token);
        await Client.Auth.EnableAsync(null, Token);
        IEtcdAuth root = SignIn("root").Auth;
        try
        {
            var store = new EtcdSettingsStore(SignIn("app"), Prefix);
            await root.GrantPermissionAsync("app", EtcdPermissionType.Read, EtcdRange.Prefix(Prefix), null, Token);
            Assert.Contains(store.HistoryPrefix, await RefusalAsync(HistoryAsync(store)));
            Assert.Contains("config-status/", await RefusalAsync(store.GetInstancesAsync(Token)));

            await root.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix(store.HistoryPrefix), null, Token);
            Assert.Contains("write access", await RefusalAsync(ImportAsync(Many(200, "x"), store: store)));
            Assert.Equal(["ann A:>1"], await HistoryAsync(store));

            await root.GrantPermissionAsync("app", EtcdPermissionType.ReadWrite, EtcdRange.Prefix(Prefix), null, Token);
            Assert.Equal(202, (await ImportAsync(Many(200, "x"), prune: true, store)).Changes.Count);
        }
        finally
        {
            await root.DisableAsync(null, Token);
        }

        EtcdClient SignIn(string user) => NewClient(configure: options => (options.Username, options.Password) = (user, "pw"));
    }

    private async Task<string[]> HistoryAsync(EtcdSettingsStore? store = null) =>
        [.. (await (store ?? Store).GetHistoryAsync(Token)).Select(e => $"{(e.IsOutside ? "outside" : e.Author)} {Text(e.Changes)}")];

    private async Task<EtcdSettingsResult> RevertAsync(long revision, bool force = false) =>
        await Store.ApplyAsync(await Store.PlanRevertAsync(revision, force, Token), "bob", null, Token);
}
