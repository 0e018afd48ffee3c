using Etcd.Client.Tests.Suites;

namespace Etcd.Client.Tests.Auth;

public sealed class TokenRenewalTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_call_to_one_endpoint_replaces_a_refused_token()
    {
        EtcdClient setup = NewClient();
        await setup.Auth.AddUserAsync("root", "secret", null, Token);
        await setup.Auth.GrantRoleAsync("root", "root", null, Token);
        await setup.Auth.EnableAsync(null, Token);
        EtcdClient root = NewClient(configure: options => (options.Username, options.Password) = ("root", "secret"));
        EtcdHashKv before = await root.Maintenance.GetHashKvAsync(Url, cancellationToken: Token);

        // Invalidates the user's tokens, as a restart does.
        await root.Auth.ChangePasswordAsync("root", "secret", null, Token);

        Assert.Equal(before.Hash, (await root.Maintenance.GetHashKvAsync(Url, cancellationToken: Token)).Hash);
    }
}
