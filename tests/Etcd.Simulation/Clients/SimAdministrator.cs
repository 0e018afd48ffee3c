using System.Collections.Immutable;
using System.Globalization;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>Turns authentication on, and changes users, roles and rights while clients work.</summary>
internal sealed class SimAdministrator : Requester
{
    private const int Names = 3;
    private const string Root = "root";

    public SimAdministrator(SimCluster cluster, SimRandom random)
        : base(cluster, "admin", random) => User = Root;

    private PermissionsModel Rights => Cluster.History.Cluster.Rights;

    /// <summary>A user for a client: mostly one with rights of its own, sometimes root, sometimes nobody.</summary>
    public static string? SomeUser(SimRandom random) => random.Next(8) switch { 0 => null, 1 => Root, _ => OneOf("u", random) };

    public void Start()
    {
        if (Cluster.Options.RightsRate > 0)
            Think();
    }

    protected override void Think()
    {
        // Set everything up quickly; the rate applies once authentication is on.
        double pause = MustSignIn || !Rights.IsEnabled ? 0.01 : -Math.Log(1 - Random.NextDouble()) / Cluster.Options.RightsRate;
        Cluster.Scheduler.After((long)(pause * Scheduler.Second), Ask);
    }

    private static string OneOf(string kind, SimRandom random) => kind + random.Next(Names).ToString(CultureInfo.InvariantCulture);

    private void Ask()
    {
        if (!Cluster.ClientsRun)
            return;

        if (Random.Pick(Cluster.Machines).SimMemberProcess is not { IsServing: true } simMemberProcess)
        {
            Think();
        }
        else if (!SignIn(simMemberProcess))
        {
            (RaftCommandKind kind, IMessage request) = Draw();
            Send(simMemberProcess, kind, request);
        }
    }

    private (RaftCommandKind Kind, IMessage Request) Draw()
    {
        if (!Rights.Users.TryGetValue(Root, out ImmutableSortedSet<string>? roles))
            return AddUser(Root);

        if (!roles.Contains(Root))
            return (RaftCommandKind.AuthUserGrantRole, new AuthUserGrantRoleRequest { User = Root, Role = Root });

        if (!Rights.IsEnabled && Random.Chance(0.1))
            return (RaftCommandKind.AuthEnable, new AuthEnableRequest());

        string user = OneOf("u", Random);
        string role = OneOf("r", Random);
        if (!Rights.Users.ContainsKey(user))
            return AddUser(user);

        if (!Rights.Roles.ContainsKey(role))
            return (RaftCommandKind.AuthRoleAdd, new AuthRoleAddRequest { Name = role });

        return Random.Next(100) switch
        {
            < 35 => (RaftCommandKind.AuthUserGrantRole, new AuthUserGrantRoleRequest { User = user, Role = role }),
            < 50 => (RaftCommandKind.AuthUserRevokeRole, new AuthUserRevokeRoleRequest { Name = user, Role = role }),
            < 80 => GrantPermission(role),
            < 92 => RevokePermission(role),
            < 95 => (RaftCommandKind.AuthUserDelete, new AuthUserDeleteRequest { Name = user }),
            < 98 => (RaftCommandKind.AuthRoleDelete, new AuthRoleDeleteRequest { Role = role }),
            _ => (RaftCommandKind.AuthDisable, new AuthDisableRequest()),
        };
    }

    // Nobody compares passwords here, so any hash will do.
    private static (RaftCommandKind, IMessage) AddUser(string name) =>
        (RaftCommandKind.AuthUserAdd, new AuthUserAddRequest { Name = name, HashedPassword = Convert.ToBase64String("hash"u8), Options = new UserAddOptions() });

    private (RaftCommandKind, IMessage) GrantPermission(string role)
    {
        (string first, string end) = Random.Pick(WideRequests.Ranges);
        var permission = new Permission
        {
            PermType = Random.Chance(0.5) ? Permission.Types.Type.Readwrite : (Permission.Types.Type)Random.Next(2),
            Key = ByteString.CopyFromUtf8(first),
            RangeEnd = ByteString.CopyFromUtf8(end),
        };
        return (RaftCommandKind.AuthRoleGrantPermission, new AuthRoleGrantPermissionRequest { Name = role, Perm = permission });
    }

    private (RaftCommandKind, IMessage) RevokePermission(string role)
    {
        (string first, string end) = Random.Pick(WideRequests.Ranges);
        return (RaftCommandKind.AuthRoleRevokePermission, new AuthRoleRevokePermissionRequest
        {
            Role = role,
            Key = ByteString.CopyFromUtf8(first),
            RangeEnd = ByteString.CopyFromUtf8(end),
        });
    }
}
