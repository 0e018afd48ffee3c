using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Health;
using Etcd.Protocol.Historypb;
using Etcd.Protocol.Restorepb;
using Etcd.Protocol.Usagepb;
using Etcd.Protocol.V3Electionpb;
using Etcd.Protocol.V3Lockpb;
using Google.Protobuf;
using static Etcd.Server.Tests.Auth.AuthHost;
using Once = Etcd.Protocol.Oncepb;

namespace Etcd.Server.Tests.Auth;

/// <summary>What each endpoint of a member needs while authentication is on. <see cref="AccessTests"/> fails for one that is missing here.</summary>
internal static class AccessTable
{
    public const long LeaseOfSecret = 77;

    /// <summary>Stands for the caller's own name.</summary>
    public const string Self = "(self)";

    private static readonly ByteString Secret = ByteString.CopyFromUtf8("secret");

    public enum Needs
    {
        Nothing,
        User,
        Permission,
        Root,
    }

    // In an order in which root can ask all of it: what takes something away comes last, and nobody waits for a lock of the one before.
    public static IReadOnlyList<Row> Calls { get; } =
    [
        new("etcdserverpb.KV/Range", Get("secret"), Needs.Permission),
        new("etcdserverpb.KV/Range", new RangeRequest { Key = Secret, Serializable = true }, Needs.Permission),
        new("etcdserverpb.KV/RangeStream", Get("secret"), Needs.Permission),
        new("etcdserverpb.KV/RangeStream", new RangeRequest { Key = Secret, CountOnly = true }, Needs.Permission),
        new("etcdserverpb.KV/Put", Put("secret", lease: LeaseOfSecret), Needs.Permission),
        new("etcdserverpb.KV/DeleteRange", new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("other") }, Needs.Permission),
        new("etcdserverpb.KV/Txn", new TxnRequest { Success = { new RequestOp { RequestRange = Get("secret") } } }, Needs.Permission),
        new("etcdserverpb.KV/Txn", new TxnRequest { Success = { new RequestOp { RequestPut = Put("x") } } }, Needs.Permission),
        new("oncepb.KV/Position", new Once.PositionRequest(), Needs.Nothing),
        new("oncepb.KV/Put", new Once.WriteRequest { Put = Put("x") }, Needs.Permission),
        new("oncepb.KV/DeleteRange", new Once.WriteRequest { DeleteRange = new() { Key = ByteString.CopyFromUtf8("other") } }, Needs.Permission),
        new("oncepb.KV/Txn", new Once.WriteRequest { Txn = new() { Success = { new RequestOp { RequestPut = Put("x") } } } }, Needs.Permission),
        new("etcdserverpb.KV/Compact", new CompactionRequest { Revision = 2 }, Needs.Root),
        new("etcdserverpb.Watch/Watch", new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Secret } }, Needs.Permission),
        new("etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { TTL = 100 }, Needs.User),
        new("etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = LeaseOfSecret }, Needs.Permission),
        new("etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = 12345 }, Needs.User),
        new("etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = LeaseOfSecret }, Needs.User),
        new("etcdserverpb.Lease/LeaseTimeToLive", new LeaseTimeToLiveRequest { ID = LeaseOfSecret, Keys = true }, Needs.Permission),
        new("etcdserverpb.Lease/LeaseLeases", new LeaseLeasesRequest(), Needs.Permission),
        new("etcdserverpb.Cluster/MemberAdd", new MemberAddRequest { PeerURLs = { "http://127.0.0.1:1" }, IsLearner = true }, Needs.Root),
        new("etcdserverpb.Cluster/MemberRemove", new MemberRemoveRequest { ID = 5 }, Needs.Root),
        new("etcdserverpb.Cluster/MemberUpdate", new MemberUpdateRequest { ID = 5, PeerURLs = { "http://127.0.0.1:1" } }, Needs.Root),
        new("etcdserverpb.Cluster/MemberPromote", new MemberPromoteRequest { ID = 5 }, Needs.Root),
        new("etcdserverpb.Cluster/MemberList", new MemberListRequest(), Needs.User),
        new("etcdserverpb.Cluster/MemberList", new MemberListRequest { Linearizable = true }, Needs.User),
        new("etcdserverpb.Maintenance/Alarm", new AlarmRequest(), Needs.User),
        new("etcdserverpb.Maintenance/Alarm", new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = (AlarmType)9 }, Needs.Root),
        new("etcdserverpb.Maintenance/Alarm", new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = (AlarmType)9 }, Needs.Root),
        new("etcdserverpb.Maintenance/Status", new StatusRequest(), Needs.User),
        new("etcdserverpb.Maintenance/Defragment", new DefragmentRequest(), Needs.Root),
        new("etcdserverpb.Maintenance/Hash", new HashRequest(), Needs.Root),
        new("etcdserverpb.Maintenance/HashKV", new HashKVRequest(), Needs.Root),
        new("etcdserverpb.Maintenance/Snapshot", new SnapshotRequest(), Needs.Root),
        new("etcdserverpb.Maintenance/Downgrade", new DowngradeRequest { Version = "3.6.0" }, Needs.Root),
        new("etcdserverpb.Maintenance/MoveLeader", new MoveLeaderRequest { TargetID = 5 }, Needs.Root),
        new("historypb.History/ArchiveLineage", new ArchiveLineageRequest(), Needs.User),
        new("historypb.History/RevisionAt", new RevisionAtRequest(), Needs.User),
        new("usagepb.Usage/Callers", new CallersRequest(), Needs.Root),
        new("usagepb.Usage/ManagedUsers", new ManagedUsersRequest(), Needs.Root),
        new("usagepb.Usage/Security", new SecurityRequest(), Needs.Root),
        new("usagepb.Usage/TokenUsers", new TokenUsersRequest(), Needs.User),
        new("grpc.health.v1.Health/Check", new HealthCheckRequest(), Needs.Nothing),
        new("grpc.health.v1.Health/List", new HealthListRequest(), Needs.Nothing),
        new("grpc.health.v1.Health/Watch", new HealthCheckRequest(), Needs.Nothing),
        new("restorepb.Restore/Prepare", new PrepareRequest(), Needs.Root),
        new("restorepb.Restore/Switch", new SwitchRequest { Id = 5 }, Needs.Root),
        new("restorepb.Restore/SwitchKeepingLeases", new SwitchRequest { Id = 5 }, Needs.Root),
        new("restorepb.Restore/Discard", new DiscardRequest { Id = 5 }, Needs.Root),
        new("v3lockpb.Lock/Lock", new LockRequest { Name = Secret }, Needs.Permission),
        new("v3lockpb.Lock/Lock", new LockRequest { Name = ByteString.CopyFromUtf8("second"), Lease = LeaseOfSecret }, Needs.Permission),
        new("v3lockpb.Lock/Unlock", new UnlockRequest { Key = ByteString.CopyFromUtf8("other") }, Needs.Permission),
        new("v3electionpb.Election/Campaign", new CampaignRequest { Name = ByteString.CopyFromUtf8("third"), Value = Secret }, Needs.Permission),
        new("v3electionpb.Election/Proclaim", new ProclaimRequest { Leader = new LeaderKey { Key = Secret, Lease = LeaseOfSecret } }, Needs.Permission),
        new("v3electionpb.Election/Leader", new LeaderRequest { Name = Secret }, Needs.Permission),
        new("v3electionpb.Election/Observe", new LeaderRequest { Name = Secret }, Needs.Permission),
        new("v3electionpb.Election/Resign", new ResignRequest { Leader = new LeaderKey { Key = Secret, Rev = 1 } }, Needs.Permission),
        new("etcdserverpb.Auth/AuthStatus", new AuthStatusRequest(), Needs.Nothing),
        new("etcdserverpb.Auth/Authenticate", new AuthenticateRequest { Name = "bob", Password = "pw" }, Needs.Nothing),
        new("etcdserverpb.Auth/AuthEnable", new AuthEnableRequest(), Needs.Root),
        new("etcdserverpb.Auth/UserAdd", new AuthUserAddRequest { Name = "new", Password = "x" }, Needs.Root),
        new("etcdserverpb.Auth/UserGet", new AuthUserGetRequest { Name = "alice" }, Needs.Root),
        new("etcdserverpb.Auth/UserGet", new AuthUserGetRequest { Name = Self }, Needs.User),
        new("etcdserverpb.Auth/UserList", new AuthUserListRequest(), Needs.Root),
        new("etcdserverpb.Auth/UserGrantRole", new AuthUserGrantRoleRequest { User = "new", Role = "app" }, Needs.Root),
        new("etcdserverpb.Auth/UserRevokeRole", new AuthUserRevokeRoleRequest { Name = "new", Role = "app" }, Needs.Root),
        new("etcdserverpb.Auth/RoleAdd", new AuthRoleAddRequest { Name = "new" }, Needs.Root),
        new("etcdserverpb.Auth/RoleGet", new AuthRoleGetRequest { Role = "app" }, Needs.Root),
        new("etcdserverpb.Auth/RoleGet", new AuthRoleGetRequest { Role = "everybody" }, Needs.User),
        new("etcdserverpb.Auth/RoleList", new AuthRoleListRequest(), Needs.Root),
        new("etcdserverpb.Auth/RoleGrantPermission", new AuthRoleGrantPermissionRequest { Name = "new", Perm = new Permission { Key = Secret } }, Needs.Root),
        new("etcdserverpb.Auth/RoleRevokePermission", new AuthRoleRevokePermissionRequest { Role = "new", Key = Secret }, Needs.Root),
        new("etcdserverpb.Auth/RoleDelete", new AuthRoleDeleteRequest { Role = "new" }, Needs.Root),
        new("etcdserverpb.Auth/UserChangePassword", new AuthUserChangePasswordRequest { Name = "new", Password = "y" }, Needs.Root),
        new("etcdserverpb.Auth/UserDelete", new AuthUserDeleteRequest { Name = "new" }, Needs.Root),
        new("etcdserverpb.Lease/LeaseRevoke", new LeaseRevokeRequest { ID = LeaseOfSecret }, Needs.Permission),
        new("etcdserverpb.Auth/AuthDisable", new AuthDisableRequest(), Needs.Root),
    ];

    /// <summary>Anybody may read them, on the client and metrics ports.</summary>
    public static string[] MonitoringRoutes { get; } =
    [
        "/metrics", "/health", "/livez", "/livez/serializable_read", "/readyz", "/readyz/data_corruption", "/readyz/linearizable_read",
        "/readyz/non_learner", "/readyz/serializable_read",
    ];

    /// <summary>Anybody may read them, on the client ports. The gateway's routes need what their <see cref="Calls"/> need.</summary>
    public static string[] ClientRoutes { get; } = ["/version", "/debug/vars"];

    /// <summary>They need a peer certificate. No user's token replaces it.</summary>
    public static string[] PeerRoutes { get; } =
    [
        "/raft", "/raft/stream/", "/raft/snapshot", "/raft/probing", "/members", "/members/promote/", "/members/replacement/promote/",
        "/members/first-start", "/members/replacement", "/members/hashkv", "/members/state", "/members/prepared-state", "/members/recovery",
        "/members/report",
        "/leases", "/leases/batch", "/leases/internal", "/version", "/downgrade/enabled",
    ];

    public sealed record Row(string Method, IMessage Request, Needs Needs);
}
