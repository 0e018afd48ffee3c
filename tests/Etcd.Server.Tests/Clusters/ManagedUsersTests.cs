using System.Text;
using System.Text.Json.Nodes;
using Etcd.Server.Api.Provisioning;
using Etcd.Server.Auth;
using Etcd.Server.Hosting.Flags;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Clusters;

/// <summary>--managed-users across deployments, restarts and revocations. Each check begins when the member begins to serve.</summary>
public sealed class ManagedUsersTests : IAsyncDisposable
{
    private const string OnlyA = "a:read:own/";
    private const string TokensOnly = "-";

    private InProcessCluster? _cluster;
    private ServerOptions _flags = new();
    private string _auditLog = "";

    private RunningMember First => _cluster!["m1"];

    private AuthSnapshot State => First.Member.Api.Auth.Current;

    private IEnumerable<string> Grants =>
        from user in State.Users.Values
        from role in user.Roles
        from p in State.Roles[role].Permissions
        select $"{user.Name} {p.Kind} {Encoding.UTF8.GetString(p.Key)} {Encoding.UTF8.GetString(p.RangeEnd)}";

    public ValueTask DisposeAsync() => _cluster?.DisposeAsync() ?? default;

    [Fact]
    public async Task Users_follow_the_flag_and_an_unchanged_or_missing_flag_changes_nothing()
    {
        await DeployAsync("a:read:own/,a:readwrite:own/,a:read:x%2Cy:,b:read:b/", "1", members: 3);
        Assert.Equal(["a ReadWrite own/ own0", "a Read x,y: x,y;", "b Read b/ b0"], Grants);

        await DeployAsync("a:read:own/,a:read:new/", "2");
        Assert.Equal(["a Read new/ new0", "a Read own/ own0"], Grants);
        Assert.Equal(["a", "root", "managed:a", "managed@records", "root"], State.Users.Keys.Concat(State.Roles.Keys));
        Assert.Equal("2", await WorkingAsync());

        ulong revision = State.Revision;
        await DeployAsync("a:read:new/,a:read:own/", "2");
        await DeployAsync(null, "2");
        Assert.Equal(revision, State.Revision);
        await DeployAsync("", "2");
        Assert.Equal(["root"], State.Users.Keys);
    }

    [Fact]
    public async Task The_audit_log_has_the_start_and_the_end_of_an_overlap_but_no_hash()
    {
        using var folder = new TempFolder();
        _auditLog = folder.File("audit.log");
        foreach (string passwords in (string[])["1", "2+1", "2"])
            await DeployAsync(OnlyA, passwords);
        await _cluster!.KillAsync("m1");

        string[] lines = await File.ReadAllLinesAsync(_auditLog, TestContext.Current.CancellationToken);
        Assert.DoesNotContain("$2", string.Concat(lines), StringComparison.Ordinal);
        Assert.Equal(
            ["UserAdd", "UserGrantRole", "UserAddPassword", "UserChangePassword", "UserRemovePassword"],
            lines.Select(static line => JsonNode.Parse(line)!).Where(static r => $"{r["target_user"]} {r["result"]}" == "a ok").Select(static r => $"{r["operation"]}"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_with_the_old_declaration_undoes_nothing_and_neither_does_its_update()
    {
        await DeployAsync("a:read:own/,b:read:b/", "1", members: 3);
        await DeployAsync("a:read:own/,c:read:c/", "2+1");

        await DeployAsync("a:read:own/,b:read:b/", "1", name: "m2");
        Assert.Equal("12", await WorkingAsync());
        Assert.Equal(["a", "c", "root"], State.Users.Keys);

        await First.Auth.UserDelete(new() { Name = "c" }, await RootAsync());
        await First.Auth.UserChangePassword(new() { Name = "a", Password = "4" }, await RootAsync());
        await DeployAsync("a:read:own/,c:read:c/", "2+1", name: "m2");
        Assert.Equal("4", await WorkingAsync());
        Assert.Equal(["a", "root"], State.Users.Keys);
    }

    [Fact]
    public async Task Revocations_outlast_a_restart_and_an_unrelated_change()
    {
        const string users = "a:read:own/,a:read:x/,b:read:b/,c:read:c/,d:read:d/";
        await DeployAsync(users, "1");
        TestCall root = await RootAsync();
        await First.Auth.RoleRevokePermission(new() { Role = "managed:a", Key = ByteString.CopyFromUtf8("x/"), RangeEnd = ByteString.CopyFromUtf8("x0") }, root);
        await First.Auth.UserDelete(new() { Name = "b" }, root);
        await First.Auth.UserRevokeRole(new() { Name = "c", Role = "managed:c" }, root);
        await First.Auth.RoleDelete(new() { Role = "managed:d" }, root);

        await DeployAsync(users, "1");
        Assert.Equal(["a Read own/ own0"], Grants);
        await DeployAsync(users + ",a:read:new/,b:read:new/,c:read:new/", "1");
        Assert.Equal(["a Read new/ new0", "a Read own/ own0"], Grants);
    }

    /// <summary>
    /// "2+1=12" deploys password 2 with previous password 1, after which both work. "passwd" sets 4, "delete" deletes the user, and "legacy" leaves
    /// the state of a release without records.
    /// </summary>
    [Theory]
    [InlineData("1=1 2+1=12 2+1=12 2=2 1=1")]
    [InlineData("2+1=12 1=1")]
    [InlineData("1=1 2+1=12 3+2=23 2+3=23 1+3=13")]
    [InlineData("1=1 2=2 2+1=12")]
    [InlineData("1=1 2+3=12 2+1=12 2=2")]
    [InlineData("1=1 passwd=4 1=4 2+1=24 2=2")]
    [InlineData("1=1 2+1=12 passwd=4 2+1=4 2=4 3=3")]
    [InlineData("1=1 4+1=14 passwd=4 4+1=4 3+1=3")]
    [InlineData("1=1 delete= 1= 2+1=2 2+1=2")]
    [InlineData("1=1 2+1=12 delete= 2= 3=3")]
    [InlineData("1=1 passwd=4 legacy=4 1=4 1=4 2=2")]
    [InlineData("1=1 delete= legacy= 1= 2=2")]
    [InlineData("1=1 legacy=1 2=1 2+1=12")]
    [InlineData("1=1 legacy=1 2+1=12 2=2")]
    [Trait("Category", "CI")]
    public async Task Passwords_follow_deployments_and_revocations(string history)
    {
        foreach (string[] step in history.Split(' ').Select(static step => step.Split('=')))
        {
            await (step[0] switch
            {
                "passwd" => First.Auth.UserChangePassword(new() { Name = "a", Password = "4" }, await RootAsync()),
                "delete" => First.Auth.UserDelete(new() { Name = "a" }, await RootAsync()),
                "legacy" => First.Auth.RoleDelete(new() { Role = ManagedUserRecord.Role }, await RootAsync()),
                _ => DeployAsync(OnlyA, step[0]),
            });
            Assert.Equal((step[0], step[1]), (step[0], await WorkingAsync()));
            Assert.Equal(step[1] == "" ? [] : ["a Read own/ own0"], Grants);
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Tokens_survive_the_start_of_an_overlap_and_end_with_their_password()
    {
        await DeployAsync(OnlyA, "1", members: 3);
        string? old = await First.SignInAsync("a", "1");
        await DeployAsync(OnlyA, "2+1", name: "m2");
        await First.Auth.UserGet(new() { Name = "a" }, TestCall.With(old));

        string? withdrawn = await First.SignInAsync("a", "2");
        await DeployAsync(OnlyA, "1", name: "m2");
        await Auth.AuthHost.FailsAsync(Protocol.Errors.EtcdErrors.InvalidAuthToken, First.Auth.UserGet(new() { Name = "a" }, TestCall.With(withdrawn)));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Only_a_deployment_that_may_bring_access_back_warns()
    {
        await DeployAsync(OnlyA, "1");
        var log = new FakeLogCollector();
        _cluster!.Log = new FakeLogger(log);
        foreach (string passwords in (string[])["2+1", "2", "2+1"])
            await DeployAsync(OnlyA, passwords);

        await First.Auth.UserDelete(new() { Name = "a" }, await RootAsync());
        await DeployAsync(OnlyA, "3");
        await First.Auth.RoleDelete(new() { Role = ManagedUserRecord.Role }, await RootAsync());
        await DeployAsync(OnlyA + ",a:read:x/", "3");
        await DeployAsync(OnlyA, "1");

        Assert.Equal(
            ["its previous password", "the deleted user", "its permissions for x/", "the declared password, in place of the current one"],
            log.GetSnapshot().Select(static record => record.GetStructuredStateValue("access")).OfType<string>());
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Adopting_a_user_warns_once_of_its_other_roles()
    {
        await DeployAsync("b:read:b/", "1");
        await First.Auth.UserAdd(new() { Name = "a", Password = "1" }, await RootAsync());
        await First.Auth.UserGrantRole(new() { User = "a", Role = "root" }, await RootAsync());
        var log = new FakeLogCollector();
        _cluster!.Log = new FakeLogger(log);

        await DeployAsync(OnlyA + ",b:read:b/", "1");
        await DeployAsync(OnlyA, "1");

        FakeLogRecord warning = Assert.Single(log.GetSnapshot(), static record => record.Message.Contains("its other roles", StringComparison.Ordinal));
        Assert.Equal("a", warning.GetStructuredStateValue("user"));
        Assert.Equal("root", warning.GetStructuredStateValue("roles"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_token_user_has_no_password_and_can_get_and_lose_one()
    {
        foreach ((string passwords, string working) in new[] { (TokensOnly, ""), ("1", "1"), ("2+1", "12"), (TokensOnly, "") })
        {
            await DeployAsync(OnlyA, passwords);
            Assert.Equal(working, await WorkingAsync());
            Assert.Equal((null, null), (await First.SignInAsync("a", ""), await First.SignInAsync("a", "!")));
            Assert.Equal(["a Read own/ own0"], Grants);
            Assert.Empty(First.Member.Api.ManagedUsers!.Differences());
        }

        await First.Auth.UserDelete(new() { Name = "a" }, await RootAsync());
        await DeployAsync(OnlyA + ",a:read:x/", TokensOnly);
        Assert.DoesNotContain("a", State.Users.Keys);
    }

    private async Task<TestCall> RootAsync() => TestCall.With(await First.SignInAsync("root", "pw"));

    /// <summary>The passwords with which the user a can sign in, the same on all members.</summary>
    private async Task<string> WorkingAsync() => Assert.Single((await Task.WhenAll(_cluster!.Running.Values.Select(static async member =>
        string.Concat(await Task.WhenAll("1234".Select(async password => await member.SignInAsync("a", $"{password}") is null ? "" : $"{password}")))))).Distinct());

    /// <summary>Starts the cluster, or restarts one member.</summary>
    private async Task DeployAsync(string? users, string passwords, int members = 1, string name = "m1")
    {
        Dictionary<string, string> variables = new() { ["ETCD_INITIAL_ROOT_PASSWORD"] = "pw" };
        foreach (char user in (users ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries).Select(static grant => char.ToUpperInvariant(grant[0])))
        {
            variables[$"ETCD_MANAGED_PASSWORD_{user}"] = passwords[..1];
            variables[$"ETCD_MANAGED_PREVIOUS_PASSWORD_{user}"] = passwords[1..].TrimStart('+');
        }

        if (passwords == TokensOnly)
            (variables["ETCD_MANAGED_TOKEN_USERS"], variables["ETCD_MANAGED_PASSWORD_A"]) = ("a", "");

        FlagSet<ServerOptions>.Result parsed = ServerFlags.Parse(users is null ? [] : [$"--managed-users={users}"], variables);
        Assert.Empty(parsed.Warnings);
        _flags = parsed.Options;
        if (_cluster is null)
        {
            _cluster = await InProcessCluster.StartAsync(
                members,
                o => o with { InitialRootPassword = _flags.InitialRootPassword, ManagedUsers = _flags.ManagedUsers, BcryptCost = 4, AuditLog = _auditLog });
        }
        else
        {
            await _cluster.KillAsync(name);
            await _cluster.StartAsync(name);
        }

        await Task.WhenAll(_cluster.Running.Values.Select(static m => m.Member.Serving)).WaitAsync(Patience, TestContext.Current.CancellationToken);
    }
}
