using Etcd.Client;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>In a real browser, a write changes no more than its dialog showed, and nothing that was typed is lost.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class ReviewedWritePageTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>
{
    private const string AsksBeforeReload = "() => !dispatchEvent(new Event('beforeunload', { cancelable: true }))";

    private readonly string _folder = $"{Guid.NewGuid():N}/";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Turning_off_a_flag_that_got_a_window_meanwhile_asks_again_and_keeps_the_window()
    {
        await PutAsync("FeatureManagement/Beta/EnabledFor/0/Name", "Percentage");
        await PutAsync("FeatureManagement/Beta/EnabledFor/0/Parameters/Value", "20");
        IPage a = await store.OpenAsync($"settings?layer={_folder}"), b = await a.Context.NewPageAsync();
        await b.GotoAsync(a.Url);
        await b.GetByRole(AriaRole.Switch).ClickAsync();
        await Expect(b.OpenDialog.Locator("ins:visible")).ToHaveTextAsync("Off. When on: 20% of checks");

        await a.GetByLabel("Edit Beta").ClickAsync();
        await a.Button("Add time window").ClickAsync();
        await a.GetByLabel("Start (UTC)").FillAsync("2020-01-01T00:00");
        await a.Button("Review").ClickAsync();
        await a.Button("Save").ClickAsync();
        await Expect(a.OpenDialog).ToHaveCountAsync(0);
        string before = await ReadAsync();
        await b.GetByLabel("Comment").FillAsync("incident");
        await b.Button("Save").DblClickAsync(new() { Delay = 100 });

        const string Filters = "20% of checks or from 2020-01-01 00:00 UTC";
        await Expect(b.OpenDialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("Nothing was written");
        await Expect(b.OpenDialog.Locator("del:visible, ins:visible")).ToHaveTextAsync([$"On: {Filters}", $"Off. When on: {Filters}"]);
        Assert.Equal(before, await ReadAsync());
        await b.Button("Save").ClickAsync();
        await Expect(b.GetByRole(AriaRole.Region, new() { Name = "Feature flags" })).ToContainTextAsync($"Off. When on: {Filters}");
        await Expect(b.GetByRole(AriaRole.Article).First).ToContainTextAsync("incident");
    }

    [Fact]
    public async Task Undo_reverses_only_its_own_rollback()
    {
        IPage page = await OpenRollbackAsync();
        await page.Button("Roll back").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("1 restored");
        await PutAsync("new", "theirs");
        await PutAsync("other", "theirs");

        await page.Button("Undo").ClickAsync();

        await Expect(page.Status).ToContainTextAsync("Undone");
        Assert.Equal("item=bad new=theirs other=theirs", await ReadAsync());
    }

    [Theory]
    [InlineData(false, "Undone: 1 restored", "bad")]
    [InlineData(true, "Nothing was written", "good")]
    public async Task Undo_tells_its_outcome_after_a_compaction(bool isRollbackCompacted, string outcome, string value)
    {
        IPage page = await OpenRollbackAsync();
        await page.Button("Roll back").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("1 restored");
        await Expect(page.GetByText("Nothing has changed since")).ToBeVisibleAsync();
        long rollback = (await store.Client.Kv.GetAsync(_folder + "item", null, Cancel))!.ModRevision;
        await store.Client.Kv.CompactAsync(isRollbackCompacted ? rollback : rollback - 1, null, Cancel);

        await page.Button("Undo").ClickAsync();

        await Expect(page.Locator(".bring")).ToContainTextAsync(outcome);
        await Expect(page.Locator(".bring")).ToContainTextAsync("compacted");
        Assert.Equal($"item={value} other=old", await ReadAsync());
    }

    [Fact]
    public async Task A_batch_is_protected_from_a_reload_of_any_page()
    {
        await PutAsync("Limit", "10");
        IPage page = await store.OpenAsync($"settings?layer={_folder}");
        await page.GetByLabel("Edit Limit").ClickAsync();
        await page.Value.FillAsync("20");
        await page.Button("Review").ClickAsync();
        await page.Button("Add to batch").ClickAsync();
        await Expect(page.OpenDialog).ToHaveCountAsync(0);

        await page.GetByRole(AriaRole.Link, new() { Name = "Members", Exact = true }).ClickAsync();

        await Expect(page.GetByText("1 unsaved edit")).ToHaveCountAsync(0);
        await page.WaitForFunctionAsync(AsksBeforeReload);
    }

    [Fact]
    public async Task An_edit_can_be_copied_when_the_program_is_gone()
    {
        await PutAsync("item", "old");
        await using var shown = new KeyBrowserFixture();
        await shown.ShowAsync(store.Etcd.Url);
        IPage page = await shown.OpenAsync($"keys?key={_folder}item");
        await page.Value.FillAsync("mine");
        await Expect(page.Button("Save")).ToBeVisibleAsync();

        await shown.StopProgramAsync();

        await Expect(page.GetByText("The connection to this program is lost")).ToBeVisibleAsync();
        await page.Value.ClickAsync();
        await page.Keyboard.TypeAsync("unseen");
        await Expect(page.Value).ToHaveValueAsync("mine");
    }

    [Fact]
    public async Task A_key_that_is_written_during_the_confirmation_of_a_rollback_is_named_and_stays()
    {
        IPage page = await OpenRollbackAsync();
        await PutAsync("new", "theirs");

        await page.Button("Roll back").ClickAsync();

        await Expect(page.OpenDialog).ToContainTextAsync($"{_folder}new");
        Assert.Equal("item=bad new=theirs other=old", await ReadAsync());
        await page.Button("Roll back the rest").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("1 restored.");
        Assert.Equal("item=good new=theirs other=old", await ReadAsync());
    }

    [Fact]
    public async Task A_folder_that_changes_during_the_confirmation_is_deleted_only_after_another()
    {
        await PutAsync("item", "old");
        IPage page = await store.OpenAsync($"keys?folder={_folder}");
        await page.Button("Delete this folder").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("(1)");
        await PutAsync("new", "theirs");

        await page.Button("Delete").ClickAsync();

        await Expect(page.OpenDialog.Filter(new() { HasText = $"{_folder}new" })).ToContainTextAsync("(2)");
        Assert.Equal("item=old new=theirs", await ReadAsync());
        await page.Button("Delete").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "All keys" })).ToBeVisibleAsync();
        Assert.Equal("", await ReadAsync());
    }

    [Fact]
    public async Task A_lease_that_gets_a_key_during_the_confirmation_is_revoked_only_after_another()
    {
        EtcdLeaseId lease = (await store.Client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        IPage page = await store.OpenAsync("leases");
        await page.Locator($"[id='{lease}'] fluent-button").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("No keys");
        await store.Client.Kv.PutAsync(_folder + "new", "theirs", new EtcdPutOptions { Lease = lease }, Cancel);

        await page.OpenDialog.GetByText("Revoke", new() { Exact = true }).ClickAsync();

        await Expect(page.OpenDialog.Filter(new() { HasText = $"{_folder}new" })).ToContainTextAsync("(1)");
        Assert.Equal("new=theirs", await ReadAsync());
        await page.OpenDialog.GetByText("Revoke", new() { Exact = true }).ClickAsync();
        await UntilAsync(async () => await ReadAsync() == "", "the key to be deleted");
    }

    [Fact]
    public async Task A_deletion_that_conflicts_keeps_the_edit()
    {
        await PutAsync("item", "old");
        IPage page = await store.OpenAsync($"keys?key={_folder}item");
        await page.Value.FillAsync("mine");
        await page.Button("Delete this key").ClickAsync();
        await Expect(page.OpenDialog).ToBeVisibleAsync();
        await PutAsync("item", "theirs");

        await page.Button("Delete").ClickAsync();

        await Expect(page.Status).ToContainTextAsync("Not deleted");
        await Expect(page.Value).ToHaveValueAsync("mine");
        await Expect(page.GetByRole(AriaRole.Textbox, new() { Name = "Stored value" })).ToHaveValueAsync("theirs");
    }

    [Fact]
    public async Task A_first_keystroke_that_crosses_a_change_is_a_conflict()
    {
        await PutAsync("item", "old");
        IPage page = await store.OpenAsync("keys");
        await page.AddInitScriptAsync("""
            const send = WebSocket.prototype.send;
            WebSocket.prototype.send = function (data) { window.held ? held.push(() => send.call(this, data)) : send.call(this, data); };
            """);
        await page.GotoAsync($"{page.Url}?key={_folder}item");
        await Expect(page.Value).ToHaveValueAsync("old");
        await page.EvaluateAsync("window.held = []");
        await page.Value.FillAsync("old, and mine");
        await PutAsync("item", "theirs");
        await Expect(page.Status).ToContainTextAsync("Just modified");

        await page.EvaluateAsync("() => { const all = held; held = null; all.forEach(send => send()); }");

        await Expect(page.Button("Overwrite")).ToBeVisibleAsync();
        await Expect(page.Value).ToHaveValueAsync("old, and mine");
        await Expect(page.Value).ToBeFocusedAsync();
        await Expect(page.GetByRole(AriaRole.Textbox, new() { Name = "Stored value" })).ToHaveValueAsync("theirs");
    }

    [Fact]
    public async Task A_click_on_the_time_bar_before_the_keys_have_loaded_takes_effect()
    {
        await PutAsync("item", "old");
        long revision = (await store.Client.Kv.GetAsync($"{_folder}item", null, Cancel))!.ModRevision;
        await PutAsync("item", "new");
        await using var proxy = FaultProxy.Start(store.Etcd.Url);
        await using var shown = new KeyBrowserFixture();
        await shown.ShowAsync(proxy.Url);
        IPage page = await shown.OpenAsync($"keys?key={_folder}item&revision={revision}");
        await Expect(page.Value).ToHaveValueAsync("old");
        await page.GetByRole(AriaRole.Link, new() { Name = "Members", Exact = true }).ClickAsync();
        await Expect(page.Slider).ToHaveCountAsync(0);

        proxy.Hold(ProxyDirection.ToClient);
        await page.GoBackAsync();
        await page.Button("Now").ClickAsync();
        proxy.Release();

        await Expect(page.Value).ToHaveValueAsync("new");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_edit_survives_an_outage()
    {
        await PutAsync("item", "old");
        await using var proxy = FaultProxy.Start(store.Etcd.Url);
        await using var shown = new KeyBrowserFixture();
        await shown.ShowAsync(proxy.Url);
        IPage page = await shown.OpenAsync($"keys?key={_folder}item");
        await page.Value.FillAsync("mine");
        await proxy.RefuseAsync();
        proxy.Reset();

        await page.Slider.FocusAsync();
        await Expect(page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Alert)).ToBeVisibleAsync();
        Assert.Equal(1, await page.Value.CountAsync());
        await page.GetByLabel("Filter by prefix").FillAsync("x");
        await Expect(page.Button("Try again")).ToBeVisibleAsync();
        await PutAsync("item", "theirs");
        proxy.Accept();
        await page.GetByRole(AriaRole.Link, new() { Name = "Members", Exact = true }).ClickAsync();
        await Expect(page.Button("Try again")).ToHaveCountAsync(0);
        await page.WaitForFunctionAsync(AsksBeforeReload);
        await page.GetByRole(AriaRole.Link, new() { Name = $"{_folder}item" }).ClickAsync();

        await Expect(page.Value).ToHaveValueAsync("mine");
        await page.Button("Overwrite").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("Saved");
        Assert.Equal("item=mine", await ReadAsync());
    }

    [Fact]
    public async Task A_dialog_opens_once_holds_its_page_and_asks_before_it_discards_input()
    {
        await PutAsync("item", "old");
        IPage page = await store.OpenAsync($"keys?folder={_folder}");
        await page.Row("item").ClickAsync();
        await Expect(page.Value).ToHaveValueAsync("old");
        await page.Button("New key").EvaluateAsync("button => { button.click(); button.click(); }");
        await page.OpenDialog.GetByLabel("Key").FillAsync($"{_folder}new");
        await page.OpenDialog.GetByLabel("Value").FillAsync("typed");

        string address = page.Url;
        await page.EvaluateAsync("() => new Promise(done => { addEventListener('popstate', done); history.back(); })");
        await page.WaitForFunctionAsync("address => location.href === address", address);
        int questions = 0;
        page.Dialog += (_, question) =>
        {
            Interlocked.Increment(ref questions);
            _ = question.DismissAsync();
        };
        await page.Keyboard.PressAsync("Escape");
        Assert.Equal(1, Volatile.Read(ref questions));
        await page.OpenDialog.GetByLabel("Key").PressAsync("Enter");

        await Expect(page.Row("new")).ToHaveAttributeAsync("aria-selected", "true");
        await Expect(page.OpenDialog).ToHaveCountAsync(0);
        Assert.Equal("item=old new=typed", await ReadAsync());
    }

    [Fact]
    public async Task An_error_in_a_long_dialog_is_visible_in_a_low_window()
    {
        await PutAsync("Limit", "10");
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.ReportAs) = (store.Etcd.ConnectionString, true, "shop");
            source.AddPrefix(_folder);
        });
        using IHost instance = builder.Build();
        await instance.StartAsync(Cancel);
        IPage page = await store.OpenAsync($"settings?layer={_folder}");
        await Expect(page.GetByText("1 of 1 applied")).ToBeVisibleAsync();
        await page.SetViewportSizeAsync(1366, 650);
        await page.GetByLabel("Edit Limit").ClickAsync();
        await page.Value.FillAsync("20");
        await page.Button("Review").ClickAsync();
        await page.GetByLabel("Roll out gradually").CheckAsync();
        await page.GetByLabel("Stages").FillAsync("abc");

        await page.Button("Start rollout").ClickAsync();

        await Expect(page.OpenDialog.GetByRole(AriaRole.Alert)).ToContainTextAsync("abc");
        await Expect(page.OpenDialog.GetByRole(AriaRole.Alert)).ToBeInViewportAsync(new() { Ratio = 0.9f });
        await instance.StopAsync(Cancel);
    }

    private async Task<IPage> OpenRollbackAsync()
    {
        await PutAsync("other", "old");
        await PutAsync("item", "good");
        IPage page = await store.OpenAsync($"keys?folder={_folder}");
        await Expect(page.Row("item")).ToBeVisibleAsync();
        await PutAsync("item", "bad");
        await page.Button("Previous revision").ClickAsync();
        await page.Button("Roll back this folder").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("1 key has changed");
        return page;
    }

    private async Task PutAsync(string key, string value) => await store.Client.Kv.PutAsync(_folder + key, value, null, Cancel);

    private async Task<string> ReadAsync() => string.Join(' ', await store.Client.Kv.ListAsync(EtcdRange.Prefix(_folder), null, Cancel)
        .Select(item => $"{item.Key.ToString()[_folder.Length..]}={item.Value}").ToListAsync(Cancel));
}
