using Etcd.Browser.Tests.Pages;
using Etcd.Client;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;

namespace Etcd.Browser.Tests.Teams;

/// <summary>Open pages follow the roles that a person gains and loses, without a reload.</summary>
[Needs("chromium")]
public sealed class ChangedRolesTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public Task Open_pages_follow_roles_and_keep_an_edit() => FollowAsync(ServerProgram.Ours);

    [Fact]
    [Needs("etcd")]
    [Trait("Category", "Slow")]
    public Task Open_pages_follow_roles_of_etcd_and_keep_an_edit() => FollowAsync(ServerProgram.Real);

    private static async Task FollowAsync(ServerProgram program)
    {
        await using ServerProcess etcd = await ServerProcess.StartAsync(program, ["--bcrypt-cost=4"], Cancel);
        await SetUpAsync(etcd.ClientUrl);
        await using var root = new EtcdClient($"Endpoints={etcd.ClientUrl};Username=root;Password=secret");
        await using var browser = new KeyBrowserFixture();
        await browser.ShowAsync(etcd.ClientUrl);
        IPage keys = await browser.OpenAsync("keys?key=hers/color");
        await keys.SignInAsync("ann", "secret");
        await keys.Value.FillAsync("unsaved");
        IPage users = await OpenAsync("users", "hers/*"), schedules = await OpenAsync("schedules", "are hidden");

        await root.Auth.GrantRoleAsync("ann", "all", cancellationToken: Cancel);
        await Expect(keys.Row("his/")).ToBeVisibleAsync();
        await Expect(users.GetByRole(AriaRole.Heading, new() { Name = "Your roles 2" })).ToBeVisibleAsync();
        await Expect(schedules.GetByText("are hidden")).ToHaveCountAsync(0);
        await root.Kv.PutAsync("new", "", null, Cancel);
        await Expect(keys.Row("new")).ToBeVisibleAsync();

        await root.Auth.RevokeRoleAsync("ann", "all", cancellationToken: Cancel);
        await Expect(keys.Row("his/")).ToHaveCountAsync(0);
        await Expect(users.GetByRole(AriaRole.Heading, new() { Name = "Your roles 1" })).ToBeVisibleAsync();
        await Expect(schedules.GetByText("are hidden")).ToBeVisibleAsync();
        await Expect(keys.Value).ToHaveValueAsync("unsaved");
        await keys.Button("Save").ClickAsync();
        await Expect(keys.Status).ToContainTextAsync("Saved");

        await root.Auth.GrantPermissionAsync("hers", EtcdPermissionType.Read, EtcdRange.Prefix("hers/"), null, Cancel);
        await Expect(keys.Value).Not.ToBeEditableAsync();

        async Task<IPage> OpenAsync(string path, string text)
        {
            IPage page = await keys.Context.NewPageAsync();
            await page.GotoAsync($"{browser.Address}/{path}");
            await Expect(page.GetByText(text)).ToBeVisibleAsync();
            return page;
        }
    }

    private static async Task SetUpAsync(string url)
    {
        await using var client = new EtcdClient(url);
        await client.Kv.PutAsync("hers/color", "blue", null, Cancel);
        await client.Kv.PutAsync("his/color", "red", null, Cancel);
        foreach (string role in (string[])["root", "hers", "all"])
            await client.Auth.AddRoleAsync(role, null, Cancel);

        await client.Auth.GrantPermissionAsync("hers", EtcdPermissionType.ReadWrite, EtcdRange.Prefix("hers/"), null, Cancel);
        await client.Auth.GrantPermissionAsync("all", EtcdPermissionType.Read, EtcdRange.All, null, Cancel);
        foreach ((string user, string role) in ((string, string)[])[("root", "root"), ("ann", "hers")])
        {
            await client.Auth.AddUserAsync(user, "secret", null, Cancel);
            await client.Auth.GrantRoleAsync(user, role, cancellationToken: Cancel);
        }

        await client.Auth.EnableAsync(cancellationToken: Cancel);
    }
}
