using System.Security.Cryptography;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>The Settings page in a real browser. The AppHost's tests cover it with running services.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class SettingsPageTests(KeyBrowserFixture store) : IClassFixture<KeyBrowserFixture>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Secrets_stay_out_of_the_page_until_they_are_revealed()
    {
        await PutAsync("masked/common/Db", "Host=a;Password=hunter1");
        await PutAsync("masked/cart/Db", "Host=b;Password=hunter2");
        await PutAsync("masked/cart/Mail.json", """{ "Salt": "hunter3", "Host": "smtp" }""");
        IPage page = await store.OpenAsync("settings?layer=masked/common/&layer=masked/cart/");

        await page.GetByLabel("Edit Mail:Host").ClickAsync();
        await Expect(page.OpenDialog.GetByText("Reveal")).ToBeVisibleAsync();
        await Expect(page.Value).ToHaveCountAsync(0);
        await Expect(page.GetByRole(AriaRole.Article)).ToHaveCountAsync(3);
        Assert.DoesNotContain("hunter", await page.ContentAsync(), StringComparison.Ordinal);

        await page.Button("Cancel").ClickAsync();
        await Setting(page, "Mail:Salt").GetByText("Reveal").ClickAsync();
        await Expect(Setting(page, "Mail:Salt")).ToContainTextAsync("hunter3");
        await Expect(Setting(page, "Db")).ToContainTextAsync("Host=b;Password=(secret)");

        await Setting(page, "Db").GetByRole(AriaRole.Link).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Radiogroup, new() { Name = "Value format" })).ToBeVisibleAsync();
        await Expect(page.Value).ToHaveCountAsync(0);
        await page.Button("Reveal").ClickAsync();
        await Expect(page.Value).ToHaveValueAsync("Host=b;Password=hunter2");
    }

    [Fact]
    public async Task A_typed_value_is_sealed_and_refused_while_an_instance_could_not_open_it()
    {
        using var retired = RSA.Create(2048);
        await PutAsync("seal/Db", EtcdSealingKey.Parse(retired.ExportSubjectPublicKeyInfoPem()).Seal("Db", "old"));
        await PutAsync("config-status/seal/a/1", """{"service":"seal","instance":"a","layers":["seal/"],"revision":1}""");
        IPage page = await store.OpenAsync("settings?layer=seal/");

        await page.GetByLabel("Edit Db").ClickAsync();
        await ReviewAsync(page, "hunter2");
        await Expect(page.GetByText("Make a choice")).ToBeVisibleAsync();
        await page.GetByLabel("Seal for").SelectOptionAsync(new SelectOptionValue { Index = 2 });
        await ReviewAsync(page, "hunter2\n");
        await Expect(page.GetByText("Remove it before sealing")).ToBeVisibleAsync();
        await ReviewAsync(page, "hunter2");
        await page.Button("Save").ClickAsync();
        await Expect(page.Locator(".outcome")).ToContainTextAsync("cannot be opened by seal a");
        await store.Client.Kv.DeleteAsync("config-status/seal/a/1", null, Cancel);
        await page.Button("Save").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Article)).ToHaveCountAsync(2);

        using var folder = new TempFolder();
        string stored = (await GetAsync("seal/Db"))!;
        Assert.Equal("hunter2", EtcdSealingKey.Open("Db", stored, folder.Write("key", ServiceKey.ExportPkcs8PrivateKeyPem())));
        await page.GetByLabel("Edit Db").ClickAsync();
        await Expect(page.GetByLabel("Seal for")).ToHaveValueAsync(EtcdSealingKey.Parse(ServiceKey.ExportSubjectPublicKeyInfoPem()).Id);
    }

    [Theory]
    [InlineData(1280)]
    [InlineData(390)]
    public async Task Long_names_wrap_between_words_and_the_table_fits(int width)
    {
        string[] names =
        [
            "Logging/LogLevel/Microsoft.AspNetCore.Authentication", "Authentication/Schemes/Bearer/ValidIssuer", "Shipping/FreeShippingThreshold",
            "Email/Templates/OrderConfirmation/Subject", "ReverseProxy/Clusters/catalog/Destinations/primary/Address",
        ];
        for (int i = 0; i < 15; i++)
            await PutAsync($"wrap{width}/{names[i % names.Length]}{i}", $"https://example.com/{new string('x', i * 10)}");

        IPage page = await store.OpenAsync($"settings?layer=wrap{width}/", width);
        await Expect(page.GetByText("Delete", new() { Exact = true })).ToHaveCountAsync(15);
        await Expect(page.GetByRole(AriaRole.Article)).Not.ToHaveCountAsync(0);

        // A word that is split over two lines has two rectangles.
        string[] broken = await page.Locator("td:first-child code, td[data-label=Layer] a, .diff code").EvaluateAllAsync<string[]>("""
            names => names.flatMap(name => {
              const texts = document.createTreeWalker(name, NodeFilter.SHOW_TEXT), range = new Range(), broken = [];
              while (texts.nextNode()) {
                for (const word of texts.currentNode.data.matchAll(/\w+/g)) {
                  range.setStart(texts.currentNode, word.index);
                  range.setEnd(texts.currentNode, word.index + word[0].length);
                  if (range.getClientRects().length > 1) broken.push(word[0]);
                }
              }
              return broken;
            })
            """);
        Assert.Empty(broken);
        Assert.True(await page.GetByRole(AriaRole.Region, new() { Name = "Effective settings" }).EvaluateAsync<bool>("e => e.scrollWidth <= e.clientWidth"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Settings_are_overridden_deleted_added_and_switched()
    {
        await PutAsync("edit/common/Limit", "10");
        await PutAsync("edit/cart/Name", "cart");
        IPage page = await store.OpenAsync("settings?prefix=edit/");
        await page.GetByRole(AriaRole.Link, new() { Name = "edit/cart/" }).ClickAsync();

        await page.GetByLabel("Edit Limit").ClickAsync();
        await page.GetByRole(AriaRole.Combobox, new() { Name = "Layer" }).SelectOptionAsync("edit/cart/");
        await ReviewAsync(page, "20");
        await page.Button("Save").ClickAsync();
        await Expect(Setting(page, "Limit")).ToContainTextAsync("overrides 10 in edit/common/");

        await page.GetByLabel("Delete Limit").ClickAsync();
        await page.Button("Save").ClickAsync();
        await Expect(Setting(page, "Limit").GetByRole(AriaRole.Link)).ToHaveTextAsync("edit/common/");

        await page.Button("Add setting").ClickAsync();
        await page.OpenDialog.GetByLabel("Name").FillAsync("FeatureManagement:Beta");
        await ReviewAsync(page, "off");
        await page.Button("Save").ClickAsync();
        await page.GetByRole(AriaRole.Switch, new() { Checked = false }).ClickAsync();
        await page.Button("Save").ClickAsync();
        await Expect(page.GetByRole(AriaRole.Switch)).ToBeCheckedAsync();
        Assert.Equal("true", await GetAsync("edit/cart/FeatureManagement/Beta"));

        await page.SetViewportSizeAsync(390, 800);
        Assert.Equal(390, await page.EvaluateAsync<int>("document.querySelector('.list').scrollWidth"));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_rejected_value_is_not_shown_as_effective()
    {
        await PutAsync("rejected/Password", "hunter1");
        long good = (await store.Client.Kv.PutAsync("rejected/Price", "25", null, Cancel)).Revision;
        await PutAsync("rejected/Price", "-5");
        await store.Client.Kv.DeleteAsync(EtcdRange.Single("rejected/Password"), null, Cancel);
        await PutAsync(
            "config-status/shop/a/0",
            $$"""{"service":"shop","instance":"a","layers":["rejected/"],"revision":{{good}},"rejectedRevision":{{good + 2}},"reason":"Range"}""");

        IPage page = await store.OpenAsync("settings?layer=rejected/");

        await Expect(Setting(page, "Price")).ToContainTextAsync("Not in effect: rejected by 1 instance. In use: 25");
        await Expect(page.GetByRole(AriaRole.Note).Last).ToContainTextAsync("The deletion of Password");
        Assert.DoesNotContain("hunter", await page.ContentAsync(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Another_change_is_never_overwritten_silently()
    {
        await PutAsync("race/a.yaml", "x: 1\r\ny: old\r\nz: 1");
        IPage page = await store.OpenAsync("settings?layer=race/");
        await page.GetByLabel("Edit a:y").ClickAsync();
        await ReviewAsync(page, "x: 1\ny: mine\nz: 1");
        await Expect(page.OpenDialog.Locator("del, ins")).ToHaveTextAsync(["y: old", "y: mine"]);

        await PutAsync("race/a.yaml", "y: theirs");
        await page.Button("Save").ClickAsync();
        await Expect(page.OpenDialog).ToContainTextAsync("Nothing was written");
        await page.Button("Back").ClickAsync();
        await page.Button("Review").ClickAsync();
        await Expect(page.OpenDialog.Locator("del")).ToHaveTextAsync("y: theirs");
        await page.Button("Overwrite").ClickAsync();
        await Expect(page.Locator("article b")).ToHaveTextAsync(["anonymous", "Outside change", "Outside change"]);
        Assert.Equal("x: 1\r\ny: mine\r\nz: 1", await GetAsync("race/a.yaml"));

        await page.Button("Revert").Nth(1).ClickAsync();
        await page.Button("Overwrite").ClickAsync();
        await Expect(Setting(page, "a:y")).ToContainTextAsync("old");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_user_sees_only_what_the_permissions_allow_and_is_the_author()
    {
        await using KeyBrowserFixture secured = await WithUsersAsync("root-secret");
        await secured.Client.Kv.PutAsync("config/cart/Limit", "10", null, Cancel);
        await secured.Etcd.AddUserAsync("ann", "secret", EtcdRange.Prefix("config/cart/"), EtcdPermissionType.ReadWrite, Cancel);
        IPage page = await secured.OpenAsync("sign-in");
        await page.SignInAsync("ann", "secret");
        await page.GetByRole(AriaRole.Link, new() { Name = "Settings" }).ClickAsync();
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Instances" })).ToContainTextAsync("config-status/");
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "History" })).ToContainTextAsync("config@history/cart/");

        await Expect(page.GetByLabel("Edit Limit")).ToHaveCountAsync(0);
        string role = (await secured.Client.Auth.GetUserRolesAsync("ann", null, Cancel))[0];
        await secured.Client.Auth.GrantPermissionAsync(role, EtcdPermissionType.ReadWrite, EtcdRange.Prefix("config@history/cart/"), null, Cancel);
        await page.GetByLabel("Edit Limit").ClickAsync();
        await ReviewAsync(page, "20");
        await page.Button("Save").ClickAsync();
        await Expect(page.Locator("article b").First).ToHaveTextAsync("ann");
        await Expect(page.GetByText("without a complete check")).ToContainTextAsync("config-status/");

        await secured.Client.Auth.RevokeRoleAsync("ann", role, null, Cancel);
        await Expect(page.GetByText("You may not read config/cart/")).ToBeVisibleAsync();
        await Expect(Setting(page, "Limit")).ToHaveCountAsync(0);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Markup_stays_text()
    {
        const string markup = "<u>text";
        await PutAsync($"markup/{markup}", markup);
        await PutAsync(
            $"config-status/{markup}/a/0",
            $$"""{"service":"{{markup}}","instance":"{{markup}}","layers":["markup/"],"revision":1,"reason":"{{markup}}"}""");
        IPage page = await store.OpenAsync("settings?prefix=markup/");

        await page.GetByLabel($"Edit {markup}").ClickAsync();
        await ReviewAsync(page, markup + markup);
        await page.GetByLabel("Author").FillAsync(markup);
        await page.GetByLabel("Comment").FillAsync(markup);
        await page.Button("Save").ClickAsync();

        await Expect(page.Locator("article b").First).ToHaveTextAsync(markup);
        await Expect(page.GetByRole(AriaRole.Region, new() { Name = "Instances" }).GetByText(markup)).ToHaveCountAsync(3);
        await Expect(page.Locator("u")).ToHaveCountAsync(0);
    }

    private static ILocator Setting(IPage page, string name) => page.GetByRole(AriaRole.Row).Filter(new() { Has = page.GetByLabel($"Edit {name}") });

    private static async Task ReviewAsync(IPage page, string value)
    {
        await page.Value.FillAsync(value);
        await page.Button("Review").ClickAsync();
    }

    private async Task PutAsync(string key, string value) => await store.Client.Kv.PutAsync(key, value, null, Cancel);

    private async Task<string?> GetAsync(string key) => (await store.Client.Kv.GetAsync(key, null, Cancel))?.Value.ToString();
}
