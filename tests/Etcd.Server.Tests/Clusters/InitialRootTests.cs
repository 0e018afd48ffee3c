using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Auth;
using Etcd.Server.Commands;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.TestKit;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Clusters;

/// <summary>--initial-root-password on each state that a crash or an administrator can leave.</summary>
public sealed class InitialRootTests
{
    private static readonly (RaftCommandKind Kind, IMessage Request)[] Steps =
    [
        (RaftCommandKind.AuthUserAdd,
            new AuthUserAddRequest { Name = "root", HashedPassword = Convert.ToBase64String(PasswordHash.Make("stored", 4)) }),
        (RaftCommandKind.AuthRoleAdd, new AuthRoleAddRequest { Name = "root" }),
        (RaftCommandKind.AuthUserGrantRole, new AuthUserGrantRoleRequest { User = "root", Role = "root" }),
        (RaftCommandKind.AuthEnable, new AuthEnableRequest()),
    ];

    private readonly FakeLogger _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0, "given")]
    [InlineData(1, "stored")]
    [InlineData(2, "stored")]
    [InlineData(3, "stored")]
    [InlineData(4, "stored")]
    [Trait("Category", "CI")]
    public async Task The_remaining_steps_are_done_and_a_stored_password_is_kept(int done, string password)
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        foreach ((RaftCommandKind kind, IMessage request) in Steps.Take(done))
            await cluster["m1"].Member.Node.ProposeAsync(RaftCommand.Create(kind, request.ToByteArray()));

        AuthSnapshot auth = await ServedAsync(await RestartAsync(cluster));

        Assert.True(auth.IsEnabled);
        Assert.True(PasswordHash.Matches(auth.Users["root"].PasswordHash, password));
        Assert.Equal(done > 0, _log.Collector.Warnings.Any(static w => w.Contains("differs from the stored", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Authentication_that_was_disabled_stays_disabled()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        ServerMember member = await RestartAsync(cluster);
        var disable = RaftCommand.Create(RaftCommandKind.AuthDisable, new AuthDisableRequest().ToByteArray());
        disable.Identify(new AuthInfo("root", (await ServedAsync(member)).Revision));
        await member.Node.ProposeAsync(disable);

        Assert.False((await ServedAsync(await RestartAsync(cluster))).IsEnabled);
    }

    [Fact]
    public async Task Without_a_quorum_clients_wait_for_authentication()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(
            2, static o => o with { HeartbeatMilliseconds = 30, ElectionMilliseconds = 300 });
        await cluster.KillAsync("m2");

        Task<AuthSnapshot> served = ServedAsync(await RestartAsync(cluster));
        await cluster.StartAsync("m2");

        Assert.True((await served).IsEnabled);
    }

    private static async Task<AuthSnapshot> ServedAsync(ServerMember member)
    {
        await member.Serving.WaitAsync(Patience, Cancel);
        return member.Api.Auth.Current;
    }

    private async Task<ServerMember> RestartAsync(InProcessCluster cluster)
    {
        await cluster.KillAsync("m1");
        Func<ServerOptions, ServerOptions> before = cluster.Configure;
        cluster.Log = _log;
        cluster.Configure = o => before(o) with
        {
            InitialRootPassword = new Secret("given"),
            BcryptCost = 4,
            WaitClusterReadyTimeout = TimeSpan.FromMilliseconds(1),
        };
        return (await cluster.StartAsync("m1")).Member;
    }
}
