using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Users;

/// <summary>Goal: a person who matches several rules acts as the user of any one of them, through etcdctl and the SDK.</summary>
public sealed class TokenUserTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private FakeIssuer _issuer = null!;
    private InProcessMember _member = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string TokenFile => _folder.File("token");

    public async ValueTask InitializeAsync()
    {
        _issuer = await FakeIssuer.StartAsync();
        _issuer.List(
            Entry("missing", "orders", "orders"), Entry("billing.eu"), new { issuer = _issuer.Url, audience = "etcd", rules = FakeIssuer.RulesFor("root") });
        _member = await InProcessMember.StartAsync(configure: _issuer.Configure);
        await using var root = new EtcdClient(_member.Url);
        foreach (string user in (string[])["root", "orders", "billing.eu"])
        {
            await root.Auth.AddUserAsync(user, "pw", null, Cancel);
            await root.Auth.AddRoleAsync(user, null, Cancel);
            await root.Auth.GrantRoleAsync(user, user, null, Cancel);
            foreach (string prefix in (string[])[$"{user}/", $"{user}@history/"])
                await root.Auth.GrantPermissionAsync(user, EtcdPermissionType.ReadWrite, EtcdRange.Prefix(prefix), null, Cancel);
        }

        await root.Auth.EnableAsync(null, Cancel);
        await _issuer.UntilKnownAsync(_member.Member);
        _folder.Write("token", _issuer.Token("ann"));

        object Entry(params string[] users) =>
            new { issuer = _issuer.Url, audience = "etcd", rules = users.Select(static user => new { claims = new { sub = "id:ann" }, user }) };
    }

    public async ValueTask DisposeAsync()
    {
        await _member.DisposeAsync();
        await _issuer.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_token_lists_its_existing_users_even_if_the_first_rules_is_missing()
    {
        await using EtcdClient person = Connect($"TokenFile={TokenFile}"), other = Connect("Username=orders;Password=pw");

        Assert.Equal(["orders", "billing.eu"], await person.GetTokenUsersAsync(Cancel));
        await Assert.ThrowsAsync<EtcdAuthException>(async () => await person.Auth.GetUserRolesAsync("", null, Cancel));
        Assert.Empty(await other.GetTokenUsersAsync(Cancel));
    }

    [Theory]
    [InlineData("orders", true)]
    [InlineData("billing.eu", true)]
    [InlineData("root", false)]
    [InlineData("missing", false)]
    [Trait("Category", "CI")]
    public async Task A_client_acts_only_as_a_user_that_a_matching_rule_names(string user, bool isAccepted)
    {
        string token = _issuer.Token("ann");
        await using EtcdClient byFile = Connect($"Username={user};TokenFile={TokenFile}"), byText = Connect($"Username={user};Token={token}");
        await using var byProvider = new EtcdClient(new EtcdClientOptions { Endpoints = { _member.Url }, Username = user, TokenProvider = _ => new(token) });

        foreach (EtcdClient client in (EtcdClient[])[byFile, byText, byProvider])
        {
            if (isAccepted)
                Assert.Equal([user], await client.Auth.GetUserRolesAsync("", null, Cancel));
            else
                await Assert.ThrowsAsync<EtcdAuthException>(async () => await client.Kv.GetAsync($"{user}/k", null, Cancel));
        }
    }

    [Fact]
    public async Task Etcdctl_has_only_the_chosen_users_permissions_and_names_the_person_as_the_author()
    {
        Assert.Equal(0, (await RunAsync("orders", "config", "import", "orders/", _folder.Write("a.env", "A=1"))).ExitCode);
        Assert.Contains("id:ann", (await RunAsync("orders", "config", "history", "orders/")).Stdout);
        Assert.Contains("permission denied", (await RunAsync("billing.eu", "get", "orders/A")).Stderr);
        Assert.Equal(ExitCodes.BadArguments, (await RunAsync("orders:pw", "get", "orders/A")).ExitCode);
    }

    private EtcdClient Connect(string credentials) => new($"Endpoints={_member.Url};{credentials}");

    private Task<CommandResult> RunAsync(string user, params string[] arguments) =>
        Ctl.RunAsync(["--endpoints", _member.Url, "--command-timeout=1m", "--dial-timeout=1m", "--token-file", TokenFile, "--user", user, .. arguments]);
}
