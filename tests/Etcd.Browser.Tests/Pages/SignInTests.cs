using Etcd.Client;
using Etcd.Testing;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Pages;

/// <summary>With authentication on, people sign in as themselves.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class SignInTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task People_see_and_change_what_they_may()
    {
        await using KeyBrowserFixture store = await WithUsersAsync("secret");
        await store.Client.Kv.PutAsync("hers/color", "blue", cancellationToken: Cancel);
        await store.Client.Kv.PutAsync("his/color", "red", cancellationToken: Cancel);
        await store.Etcd.AddUserAsync("ann", "pass word;", EtcdRange.Prefix("hers/"), EtcdPermissionType.Read, Cancel);

        IPage page = await store.OpenAsync("?key=his/color");
        await page.SignInAsync("ann", "wrong");
        await Expect(page.GetByText("Incorrect user name or password.")).ToBeVisibleAsync();
        await page.SignInAsync("ann", "pass word;");
        await Expect(page.GetByText("This key is hidden")).ToBeVisibleAsync();
        await page.Row("hers/").ClickAsync();
        await Expect(page.Row("his/")).ToHaveCountAsync(0);
        await page.Row("color").ClickAsync();
        await Expect(page.Value).Not.ToBeEditableAsync();
        await store.Client.Auth.GrantPermissionAsync("ann", EtcdPermissionType.ReadWrite, EtcdRange.Prefix("hers/"), null, Cancel);

        // Neither the cookie nor the browser's storage has the password.
        string stored = await page.EvaluateAsync<string>("JSON.stringify([{...localStorage}, {...sessionStorage}, document.cookie])");
        Assert.DoesNotContain("pass word", stored, StringComparison.Ordinal);
        Assert.All(await page.Context.CookiesAsync(), cookie => Assert.True(cookie is { HttpOnly: true, SameSite: SameSiteAttribute.Strict }, cookie.Name));

        // A second page of hers ends with her session, even with an unsaved edit.
        IPage second = await page.Context.NewPageAsync();
        await second.GotoAsync($"{store.Address}/?key=hers/color");
        await second.Value.FillAsync("unsaved");
        await Expect(second.Button("Save")).ToBeVisibleAsync();
        await page.GetByRole(AriaRole.Link, new() { Name = "ann" }).ClickAsync();
        await page.Button("Sign out").ClickAsync();
        await Expect(page.Button("Sign in")).ToBeVisibleAsync();
        await Expect(second.Button("Sign in")).ToBeVisibleAsync();
    }

    [Fact]
    public async Task A_second_sign_in_and_an_expired_form_lose_neither_an_edit_nor_the_target()
    {
        await using KeyBrowserFixture store = await WithUsersAsync("secret");
        await store.Client.Kv.PutAsync("color", "blue", cancellationToken: Cancel);
        IPage first = await store.OpenAsync("?key=color");
        IPage second = await first.Context.NewPageAsync();
        await Expect(first.Button("Sign in")).ToBeVisibleAsync();
        await second.GotoAsync($"{store.Address}/members");
        await Expect(second.Button("Sign in")).ToBeVisibleAsync();

        await first.SignInAsync("root", "secret");
        await first.Value.FillAsync("green");
        // This form was issued to nobody, so it is as invalid now as one from before a restart.
        await second.SignInAsync("root", "secret");
        await Expect(second.GetByRole(AriaRole.Alert)).ToContainTextAsync("The form had expired");
        await second.SignInAsync("root", "secret");
        await Expect(second.GetByRole(AriaRole.Heading)).ToContainTextAsync("Members");

        await first.Button("Save").ClickAsync();
        await Expect(first.Status).ToContainTextAsync("Saved");
        await Expect(first.Value).ToBeFocusedAsync();
    }

    [Fact]
    public async Task An_open_page_stops_trying_a_changed_password_and_says_so()
    {
        await using KeyBrowserFixture store = await WithUsersAsync("secret");
        await store.Etcd.AddUserAsync("ann", "old", EtcdRange.All, EtcdPermissionType.Read, Cancel);
        IPage hers = await store.OpenAsync("locks");
        await hers.SignInAsync("ann", "old");
        await Expect(hers.GetByRole(AriaRole.Heading).First).ToContainTextAsync("Locks");
        IPage roots = await hers.Context.Browser!.NewPageAsync();
        await roots.GotoAsync($"{store.Address}/locks");
        await roots.SignInAsync("root", "secret");

        await store.Client.Auth.ChangePasswordAsync("ann", "new", null, Cancel);
        await Expect(hers.GetByText("no longer accepts your session")).ToBeVisibleAsync();

        // Root's page polls as often as hers would.
        await ExpectLockAsync(roots, "first");
        await ExpectLockAsync(roots, "second");
        string rejected = await RejectedSignInsAsync();
        await ExpectLockAsync(roots, "third");
        await ExpectLockAsync(roots, "fourth");
        Assert.Equal(rejected, await RejectedSignInsAsync());

        await hers.GetByRole(AriaRole.Link, new() { Name = "Sign in again" }).ClickAsync();
        await hers.SignInAsync("ann", "new");
        await ExpectLockAsync(hers, "fifth");

        async Task ExpectLockAsync(IPage page, string name)
        {
            EtcdLeaseId lease = (await store.Client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
            await store.Client.Kv.PutAsync($"{name}/{lease}", "", new EtcdPutOptions { Lease = lease }, Cancel);
            await Expect(page.GetByRole(AriaRole.Main)).ToContainTextAsync(name);
        }

        async Task<string> RejectedSignInsAsync()
        {
            using var http = new HttpClient();
            string metrics = await http.GetStringAsync($"{store.Etcd.Url}/metrics", Cancel);
            return Assert.Single(metrics.Split('\n'), static line => line.Contains("""grpc_code="InvalidArgument",grpc_method="Authenticate",""", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_page_says_so_when_the_shared_password_in_a_file_is_stale()
    {
        using var folder = new TempFolder();
        string file = Path.Combine(folder.Path, "password");
        await File.WriteAllTextAsync(file, "old", Cancel);
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { RootPassword = "secret" }, Cancel);
        await etcd.AddUserAsync("shared", "old", EtcdRange.All, EtcdPermissionType.Read, Cancel);
        await using var store = new KeyBrowserFixture();
        await store.ShowAsync(endpoint: "", new() { ["ConnectionStrings__etcd"] = $"Endpoints={etcd.Url};Username=shared;PasswordFile={file}" });
        IPage page = await store.OpenAsync("locks");
        await Expect(page.GetByRole(AriaRole.Heading).First).ToContainTextAsync("Locks");

        await using EtcdClient root = etcd.CreateClient();
        await root.Auth.ChangePasswordAsync("shared", "new", null, Cancel);
        await Expect(page.GetByText("no longer accepts your session")).ToBeVisibleAsync();

        await File.WriteAllTextAsync(file, "new", Cancel);
        await page.ReloadAsync();
        await Expect(page.GetByRole(AriaRole.Heading).First).ToContainTextAsync("Locks");
    }

    [Fact]
    public async Task An_open_page_gets_no_values_once_its_access_has_ended()
    {
        await using KeyBrowserFixture store = await WithUsersAsync("secret");
        EtcdClient root = store.Client;
        await root.Kv.PutAsync("hers/color", "blue", cancellationToken: Cancel);
        await store.Etcd.AddUserAsync("ann", "secret", EtcdRange.Prefix("hers/"), EtcdPermissionType.Read, Cancel);
        await root.Auth.DisableAsync(cancellationToken: Cancel);

        IPage page = await store.OpenAsync("?key=hers/color");
        await Expect(page.Value).ToHaveValueAsync("blue");
        await root.Auth.EnableAsync(cancellationToken: Cancel);
        await ExpectDeniedAsync("green");

        await page.GetByRole(AriaRole.Link, new() { Name = "Sign in" }).ClickAsync();
        await page.SignInAsync("ann", "secret");
        await Expect(page.Value).ToHaveValueAsync("green");
        await root.Auth.RevokeRoleAsync("ann", "ann", cancellationToken: Cancel);
        await ExpectDeniedAsync("yellow", "This key is hidden");

        await root.Auth.GrantRoleAsync("ann", "ann", cancellationToken: Cancel);
        await Expect(page.Value).ToHaveValueAsync("yellow");
        await root.Auth.DeleteUserAsync("ann", cancellationToken: Cancel);
        await ExpectDeniedAsync("red");

        async Task ExpectDeniedAsync(string nextValue, string text = "Access denied")
        {
            await root.Kv.PutAsync("hers/color", nextValue, cancellationToken: Cancel);
            await Expect(page.GetByText(text)).ToBeVisibleAsync();
            await Expect(page.Value).ToHaveCountAsync(0);
        }
    }
}
