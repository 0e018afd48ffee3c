using System.Text;
using Etcd.Client;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>What people do with keys, in a real browser.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class KeysPageTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private IEtcdKv Kv => store.Client.Kv;

    [Fact]
    public async Task Leaving_the_page_does_not_wait_for_the_tab_to_release_a_script()
    {
        IPage page = await store.OpenAsync("health");
        List<string> received = [];
        page.WebSocket += (_, socket) => socket.FrameReceived += (_, frame) => received.Add(Encoding.UTF8.GetString(frame.Binary ?? []));
        await page.GotoAsync($"{store.Address}/keys");
        await page.WaitForFunctionAsync("""
            () => document.querySelector('[role=tree]')?.dispatchEvent(new KeyboardEvent('keydown', { key: 'Home', cancelable: true })) === false
            """);
        int before = received.Count;

        await page.GetByRole(AriaRole.Link, new() { Name = "Users" }).ClickAsync();
        await Expect(page.GetByText("Authentication is disabled")).ToBeVisibleAsync();

        // A tab that is closing never responds to this call.
        Assert.DoesNotContain(received[before..], static frame => frame.Contains("disposeJSObjectReference", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_tree_opens_folders_and_shows_changes_as_they_happen()
    {
        await PutAsync("tree/colors/sky", "blue");
        await PutAsync("tree/colors/sun", "yellow");
        await PutAsync("tree/other", "");
        IPage page = await store.OpenAsync("keys");

        await page.Row("tree/").ClickAsync();
        await page.Row("colors/").ClickAsync();
        await page.Row("sky").ClickAsync();
        await Expect(page.Value).ToHaveValueAsync("blue");

        await PutAsync("tree/colors/sea", "green");
        await PutAsync("tree/colors/sky", "grey");
        await Expect(page.Row("sea")).ToBeVisibleAsync();
        await Expect(page.Value).ToHaveValueAsync("grey");
        await Kv.DeleteAsync("tree/colors/sun", Cancel);
        await Expect(page.Row("sun")).ToHaveCountAsync(0);
    }

    [Fact]
    public async Task Concurrent_edit_shows_both_values_to_the_second_editor()
    {
        await PutAsync("edit/color", "blue");
        IPage page = await store.OpenAsync("?key=edit/color");
        await page.Value.FillAsync("mine");
        await PutAsync("edit/color", "theirs");

        await Expect(page.GetByRole(AriaRole.Textbox, new() { Name = "Stored value" })).ToHaveValueAsync("theirs");
        await Expect(page.Value).ToHaveValueAsync("mine");
        Assert.Equal("theirs", await GetAsync("edit/color"));

        await page.Button("Overwrite").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("Saved");
        Assert.Equal("mine", await GetAsync("edit/color"));
    }

    [Theory]
    [InlineData(32 * 1024 - 1)] // Becomes long while it is typed.
    [InlineData(40_000)]
    public async Task Typing_in_a_long_value_offers_Save_and_survives_another_write(int length)
    {
        (string key, string value) = ($"long/{length}", new string('x', length));
        await PutAsync(key, value);
        IPage page = await store.OpenAsync($"?key={key}");
        await TypeAtEndAsync(page, "mine");
        await Expect(page.Button("Save")).ToBeVisibleAsync();

        await PutAsync(key, "theirs");
        await Expect(page.Button("Overwrite")).ToBeVisibleAsync();
        await page.Keyboard.TypeAsync(" too");
        await page.Keyboard.PressAsync("Control+Enter");
        await Expect(page.Status).ToContainTextAsync("Saved");
        Assert.Equal(value + "mine too", await GetAsync(key));

        await page.Keyboard.TypeAsync(" again");
        await page.Button("Save").ClickAsync();
        await Expect(page.Button("Save")).ToHaveCountAsync(0);
        Assert.Equal(value + "mine too again", await GetAsync(key));
    }

    [Theory]
    [InlineData("bom", "\ufeffold")]
    [InlineData("emoji", "{\"a\":\"😀\",\"b\":\"old\"}")]
    public async Task An_edit_changes_only_what_was_edited(string name, string value)
    {
        await PutAsync($"exact/{name}", value);
        IPage page = await store.OpenAsync($"?key=exact/{name}");
        await page.Value.FillAsync((await page.Value.InputValueAsync()).Replace("old", "new", StringComparison.Ordinal));
        await page.Button("Save").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("Saved");
        Assert.Equal(value.Replace("old", "new", StringComparison.Ordinal), await GetAsync($"exact/{name}"));
    }

    [Fact]
    public async Task Keys_that_were_brought_back_are_no_longer_listed_as_deleted()
    {
        foreach (int[] some in Enumerable.Range(0, 1100).Chunk(100))
            await Kv.CommitAsync(new EtcdTxn().Then([.. some.Select(static i => EtcdOp.Put($"wiped/{i}", "v"))]), null, Cancel);

        await Kv.DeleteAsync(EtcdRange.Prefix("wiped/"), null, Cancel);
        IPage page = await store.OpenAsync("?folder=wiped/");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "wiped/" })).ToBeVisibleAsync();
        await page.Button("Previous revision").ClickAsync();
        await page.Button("Roll back this folder").ClickAsync();
        await page.Button("Roll back").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("1,100 restored");
        await Expect(page.GetByText("Nothing has changed since")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Rolling_back_all_keys_is_marked_as_dangerous_and_Enter_cancels_it()
    {
        await PutAsync("careful/a", "old");
        await PutAsync("careful/a", "new");
        IPage page = await store.OpenAsync("?folder=");
        await Expect(page.GetByRole(AriaRole.Heading, new() { Name = "All keys" })).ToBeVisibleAsync();
        await page.Button("Previous revision").ClickAsync();

        await RequireRedAsync(page.Button("Roll back all keys"));
        await page.Button("Roll back all keys").ClickAsync();
        await RequireRedAsync(page.Button("Roll back"));
        await Expect(page.Button("Cancel")).ToBeFocusedAsync();
        await page.Keyboard.PressAsync("Enter");

        await Expect(page.OpenDialog).ToBeHiddenAsync();
        Assert.Equal("new", await GetAsync("careful/a"));

        static Task RequireRedAsync(ILocator button) => Expect(button).ToHaveCSSAsync("color", "rgb(177, 14, 28)");
    }

    [Fact]
    public async Task A_key_is_created_and_deleted()
    {
        await PutAsync("new/first", "");
        IPage page = await store.OpenAsync("?key=new/first");
        await page.Button("New key").ClickAsync();
        ILocator name = page.GetByRole(AriaRole.Textbox, new() { Name = "Key" });
        await Expect(name).ToHaveValueAsync("new/");
        await name.FillAsync("new/first");
        await page.Button("Create").ClickAsync();
        await Expect(page.GetByText("This key already exists.")).ToBeVisibleAsync();
        await name.FillAsync("new/second");
        await page.OpenDialog.GetByRole(AriaRole.Textbox, new() { Name = "Value" }).FillAsync("2");
        await page.Button("Create").ClickAsync();
        await Expect(page.Row("second")).ToHaveAttributeAsync("aria-selected", "true");
        Assert.Equal("2", await GetAsync("new/second"));

        await page.Button("Delete this key").ClickAsync();
        await page.Button("Delete").ClickAsync();
        await Expect(page.GetByText("This key does not exist.")).ToBeVisibleAsync();
        Assert.Null(await GetAsync("new/second"));
    }

    [Fact]
    public async Task The_slider_shows_keys_as_they_were_and_brings_them_back()
    {
        await PutAsync("past/changed", "old");
        await PutAsync("past/deleted", "old");
        IPage page = await store.OpenAsync("?folder=past/");
        await Expect(page.Row("changed")).ToBeVisibleAsync();
        await PutAsync("past/changed", "new");
        await Kv.DeleteAsync("past/deleted", Cancel);
        await PutAsync("past/later", "new");

        for (int back = 1; back <= 3; back++)
        {
            await page.Button("Previous revision").ClickAsync();
            await Expect(page.GetByText($"{back} key{(back == 1 ? " has" : "s have")} changed since")).ToBeVisibleAsync();
        }

        await Expect(page.Row("later")).ToHaveCountAsync(0);
        await page.Row("changed").ClickAsync();
        await Expect(page.Value).ToHaveValueAsync("old");
        await Expect(page.GetByRole(AriaRole.Textbox, new() { Name = "Current value" })).ToHaveValueAsync("new");

        await page.GetByRole(AriaRole.Link, new() { Name = "past/", Exact = true }).ClickAsync();
        await page.Button("Roll back this folder").ClickAsync();
        EtcdLeaseId lease = (await store.Client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        await Kv.PutAsync("past/lock", "held", new EtcdPutOptions { Lease = lease }, Cancel);
        await page.Button("Roll back").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("2 restored, 1 deleted, 1 skipped (active lease).");
        Assert.Equal(("old", "old", null), (await GetAsync("past/changed"), await GetAsync("past/deleted"), await GetAsync("past/later")));

        await page.Button("Undo").ClickAsync();
        await Expect(page.Status).ToContainTextAsync("Undone: 2 restored, 1 deleted.");
        await page.Button("Now").ClickAsync();
        await Expect(page.Row("later")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Historical_view_counts_concurrent_changes()
    {
        await PutAsync("since/key", "old");
        IPage page = await store.OpenAsync("?folder=since/");
        await Expect(page.Row("key")).ToBeVisibleAsync();
        await PutAsync("since/key", "new");
        await page.Button("Previous revision").ClickAsync();
        await Expect(page.GetByText("1 key has changed since")).ToBeVisibleAsync();

        await PutAsync("since/other", "new");
        await Expect(page.GetByText("2 keys have changed since")).ToBeVisibleAsync();
        await PutAsync("since/key", "old");
        await Kv.DeleteAsync("since/other", Cancel);
        await Expect(page.GetByText("Nothing has changed since")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task Validation_error_is_shown_until_it_is_fixed()
    {
        await PutAsync("mistake/json", "{}");
        IPage page = await store.OpenAsync("?key=mistake/json");
        await page.Value.FillAsync("{");
        await page.Button("Save").ClickAsync();
        await Expect(page.GetByText("Invalid JSON")).ToBeVisibleAsync();
        await page.Value.FillAsync("{\"a\": 1}");
        await Expect(page.GetByText("Invalid JSON")).ToHaveCountAsync(0);

        await page.GotoAsync($"{store.Address}/?key=");
        await Expect(page.GetByText("All keys")).ToBeVisibleAsync();
        await page.GotoAsync($"{store.Address}/nowhere");
        await Expect(page.GetByText("Page not found")).ToBeVisibleAsync();
    }

    /// <summary>Whatever was stored is text, in keys and in values.</summary>
    [Fact]
    public async Task Stored_content_is_never_executed()
    {
        const string image = "<img src=x onerror=\"document.title='run'\">";
        const string script = $"{image}<script>document.title='run'</script>";
        await PutAsync($"script/{image}", script);
        await PutAsync("script/link", "https://example.test/");
        IPage page = await store.OpenAsync("keys");
        await page.Row("script/").ClickAsync();
        await page.Row(image).ClickAsync();
        await Expect(page.Value).ToHaveValueAsync(script);
        await page.Button("Delete this key").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync(image);
        Assert.Equal(0, await page.Locator("img[src=x]").CountAsync());
        Assert.NotEqual("run", await page.TitleAsync());

        await page.GotoAsync($"{store.Address}/?key=script/link");
        await Expect(page.Value).ToHaveValueAsync("https://example.test/");
        Assert.Equal(0, await page.Locator("a[href*='example.test']").CountAsync());
    }

    [Fact]
    public async Task Page_is_usable_with_the_keyboard_alone()
    {
        await PutAsync("keyboard/a/1", "one");
        await PutAsync("keyboard/b", "two");
        IPage page = await store.OpenAsync("keys");
        await Expect(page.Row("keyboard/")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Searchbox).FocusAsync();
        await page.Keyboard.TypeAsync("keyboard/");
        await Expect(page.Row("keyboard/a/")).ToBeVisibleAsync();

        await page.Keyboard.PressAsync("Enter");
        await Expect(page.GetByRole(AriaRole.Tree)).ToBeFocusedAsync();
        foreach (string key in new[] { "Home", "ArrowRight", "ArrowRight", "Enter" })
        {
            await page.Keyboard.PressAsync(key);
            await Expect(page.Locator(".row[data-active]")).ToHaveCountAsync(1);
        }

        await Expect(page.Value).ToHaveValueAsync("one");
        await page.Keyboard.PressAsync("ArrowLeft");
        await page.Keyboard.PressAsync("ArrowLeft");
        await page.Keyboard.PressAsync("ArrowDown");
        await page.Keyboard.PressAsync("Enter");
        await Expect(page.Value).ToHaveValueAsync("two");
        await page.Value.FocusAsync();
        await page.Keyboard.TypeAsync("2 ");
        await page.Keyboard.PressAsync("Control+Enter");
        await Expect(page.Status).ToContainTextAsync("Saved");
    }

    [Fact]
    public async Task Keys_that_are_pressed_while_a_folder_is_read_wait_for_it()
    {
        await PutAsync("quick/a/1", "one");
        await PutAsync("quick/b", "two");
        IPage page = await store.OpenAsync("keys");
        await Expect(page.Row("quick/")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Searchbox).FillAsync("quick/");
        await Expect(page.Row("quick/a/")).ToBeVisibleAsync();

        await page.GetByRole(AriaRole.Tree).EvaluateAsync(
            "tree => ['Home', 'ArrowRight', 'ArrowRight', 'Enter'].forEach(key => tree.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true })))");
        await Expect(page.Value).ToHaveValueAsync("one");
    }

    [Fact]
    public async Task A_phone_shows_the_tree_or_a_key()
    {
        await PutAsync("phone/color", "blue");
        IPage page = await store.OpenAsync("keys", width: 390);
        await page.Row("phone/").TapAsync();
        await page.Row("color").TapAsync();
        await Expect(page.Value).ToBeInViewportAsync(new() { Ratio = 1 });
        await Expect(page.GetByRole(AriaRole.Tree)).ToBeHiddenAsync();
        Assert.Equal(390, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));

        await page.GetByRole(AriaRole.Link, new() { Name = "Back to the tree" }).TapAsync();
        await Expect(page.Row("color")).ToBeInViewportAsync();
        foreach (string other in new[] { "locks", "leases", "users", "callers", "members" })
        {
            await page.GotoAsync($"{store.Address}/{other}");
            await Expect(page.GetByRole(AriaRole.Heading).First).ToBeVisibleAsync();
            Assert.Equal(390, await page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
        }
    }

    [Fact]
    public async Task The_callers_page_lists_who_uses_the_member()
    {
        IPage page = await store.OpenAsync("callers");

        await Expect(page.GetByText("on 1 of 1 members")).ToBeVisibleAsync();
        await Expect(page.GetByRole(AriaRole.Row).Filter(new() { HasText = "127.0.0.1" }).Locator("[data-label=Connections]")).Not.ToHaveTextAsync("0");
    }

    private static async Task TypeAtEndAsync(IPage page, string text)
    {
        await page.Value.EvaluateAsync("editor => { editor.focus(); editor.selectionStart = editor.value.length; }");
        await page.Keyboard.TypeAsync(text);
    }

    private async Task PutAsync(string key, string value) => await Kv.PutAsync(key, value, cancellationToken: Cancel);

    private async Task<string?> GetAsync(string key) => (await Kv.GetAsync(key, null, Cancel))?.Value.ToString();
}
