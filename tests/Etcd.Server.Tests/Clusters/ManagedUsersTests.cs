using System.Text;
using Etcd.Server.Auth;
using Etcd.Server.Hosting.Flags;

namespace Etcd.Server.Tests.Clusters;

/// <summary>--managed-users across deployments. Each check sees the state at the moment when the member begins to serve.</summary>
public sealed class ManagedUsersTests
{
    [Fact]
    public async Task Users_follow_the_flag_and_an_unchanged_or_missing_flag_changes_nothing()
    {
        const string later = "--managed-users=a:read:own/,a:read:new/";
        ServerOptions flags = Parse("first", "--managed-users=a:read:own/,a:readwrite:own/,a:read:x%2Cy:,b:read:b/");
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(
            3, o => o with { InitialRootPassword = flags.InitialRootPassword, ManagedUsers = flags.ManagedUsers, BcryptCost = 4 });
        Assert.Equal(["a ReadWrite own/ own0", "a Read x,y: x,y;", "b Read b/ b0"], Grants(await ServedAsync("m1")));
        await Task.WhenAll(ServedAsync("m2"), ServedAsync("m3"));

        AuthSnapshot changed = await RedeployAsync(later);
        Assert.Equal(["a Read new/ new0", "a Read own/ own0"], Grants(changed));
        Assert.Equal(["a", "root", "managed:a", "root"], changed.Users.Keys.Concat(changed.Roles.Keys));
        Assert.True(PasswordHash.Matches(changed.Users["a"].PasswordHash, "second"));

        Assert.Equal(changed.Revision, (await RedeployAsync(later)).Revision);
        Assert.Equal(changed.Revision, (await RedeployAsync()).Revision);
        Assert.Equal(["root"], (await RedeployAsync("--managed-users=")).Users.Keys);

        async Task<AuthSnapshot> RedeployAsync(params string[] arguments)
        {
            flags = Parse("second", arguments);
            await cluster.KillAsync("m1");
            await cluster.StartAsync("m1");
            return await ServedAsync("m1");
        }

        async Task<AuthSnapshot> ServedAsync(string name)
        {
            await cluster[name].Member.Serving.WaitAsync(InProcessCluster.Patience, TestContext.Current.CancellationToken);
            return cluster[name].Member.Api.Auth.Current;
        }
    }

    private static ServerOptions Parse(string password, params string[] arguments)
    {
        string[] variables = ["ETCD_INITIAL_ROOT_PASSWORD", "ETCD_MANAGED_PASSWORD_A", "ETCD_MANAGED_PASSWORD_B"];
        FlagSet<ServerOptions>.Result result = ServerFlags.Parse(arguments, variables.ToDictionary(static name => name, _ => password));
        return result.Options;
    }

    private static IEnumerable<string> Grants(AuthSnapshot auth) =>
        from user in auth.Users.Values
        from role in user.Roles
        from p in auth.Roles[role].Permissions
        select $"{user.Name} {p.Kind} {Encoding.UTF8.GetString(p.Key)} {Encoding.UTF8.GetString(p.RangeEnd)}";
}
