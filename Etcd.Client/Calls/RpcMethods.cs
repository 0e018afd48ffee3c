using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Historypb;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Restorepb;
using Etcd.Protocol.Usagepb;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// etcd's methods. Each is created on first use, because loading all message types slows an application's startup.
/// A race only creates an equivalent duplicate.
/// </summary>
internal static class RpcMethods
{
    public static Rpc<RangeRequest, RangeResponseFields> Range => field ??=
        Rpc.Of(Rpc.Create(MethodType.Unary, "KV", "Range", RangeRequest.Parser, RangeResponseFields.Read));

    public static WriteMethod<PutRequest, PutResponse> Put => field ??= new(
        Rpc.Unary("KV", "Put", PutRequest.Parser, PutResponse.Parser),
        static request => new WriteRequest { Put = request },
        static response => response.Put);

    public static WriteMethod<DeleteRangeRequest, DeleteRangeResponse> DeleteRange => field ??= new(
        Rpc.Unary("KV", "DeleteRange", DeleteRangeRequest.Parser, DeleteRangeResponse.Parser),
        static request => new WriteRequest { DeleteRange = request },
        static response => response.DeleteRange);

    public static WriteMethod<TxnRequest, TxnResponse> Txn => field ??= new(
        Rpc.Unary("KV", "Txn", TxnRequest.Parser, TxnResponse.Parser),
        static request => new WriteRequest { Txn = request },
        static response => response.Txn);

    /// <summary>A read-only transaction.</summary>
    public static Rpc<TxnRequest, TxnResponse> ReadTxn => field ??= Txn.Plain with { Repeatable = true };

    /// <summary>An extension of this project's server; see once.proto.</summary>
    public static Method<PositionRequest, PositionResponse> Position => field ??=
        Rpc.Create(MethodType.Unary, "oncepb.KV", "Position", PositionRequest.Parser, PositionResponse.Parser);

    /// <summary>gRPC's health check, without its fields. It needs no credentials, leader or disk.</summary>
    public static Method<Empty, Empty> HealthCheck => field ??=
        Rpc.Create(MethodType.Unary, "grpc.health.v1.Health", "Check", Empty.Parser, Empty.Parser);

    public static Rpc<CompactionRequest, CompactionResponse> Compact => field ??=
        Rpc.Unary("KV", "Compact", CompactionRequest.Parser, CompactionResponse.Parser);

    /// <summary>An extension of this project's server. Other servers return Unimplemented.</summary>
    public static Rpc<RevisionAtRequest, RevisionAtResponse> RevisionAt => field ??=
        Rpc.Unary("historypb.History", "RevisionAt", RevisionAtRequest.Parser, RevisionAtResponse.Parser);

    /// <summary>An extension of this project's server. Other servers return Unimplemented.</summary>
    public static Rpc<TokenUsersRequest, TokenUsersResponse> TokenUsers => field ??=
        Rpc.Unary("usagepb.Usage", "TokenUsers", TokenUsersRequest.Parser, TokenUsersResponse.Parser);

    public static Method<RangeRequest, RangeResponseFields> RangeStream => field ??=
        Rpc.Create(MethodType.ServerStreaming, "KV", "RangeStream", RangeRequest.Parser, RangeResponseFields.ReadStreamed);

    /// <summary>Watch, with the caller's reader. A reader serves one stream at a time.</summary>
    public static Method<WatchRequest, WatchResponseFields> Watch(WatchResponseReader reader) =>
        Rpc.Create(MethodType.DuplexStreaming, "Watch", "Watch", WatchRequest.Parser, reader.Read);

    /// <summary>
    /// A grant with an ID that the caller has chosen. It is not repeatable: a retry would find the lease that the first attempt has
    /// created.
    /// </summary>
    public static Rpc<LeaseGrantRequest, LeaseGrantResponse> LeaseGrantWithId => field ??=
        Rpc.Unary("Lease", "LeaseGrant", LeaseGrantRequest.Parser, LeaseGrantResponse.Parser);

    /// <summary>A grant with an ID that the server chooses. A retry may leave an unused lease behind, which expires.</summary>
    public static Rpc<LeaseGrantRequest, LeaseGrantResponse> LeaseGrant => field ??= LeaseGrantWithId with { Repeatable = true };

    public static Rpc<LeaseRevokeRequest, LeaseRevokeResponse> LeaseRevoke => field ??=
        Rpc.Unary("Lease", "LeaseRevoke", LeaseRevokeRequest.Parser, LeaseRevokeResponse.Parser);

    public static Rpc<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> LeaseTimeToLive => field ??=
        Rpc.Unary("Lease", "LeaseTimeToLive", LeaseTimeToLiveRequest.Parser, LeaseTimeToLiveResponse.Parser);

    public static Rpc<LeaseLeasesRequest, LeaseLeasesResponse> LeaseLeases => field ??=
        Rpc.Unary("Lease", "LeaseLeases", LeaseLeasesRequest.Parser, LeaseLeasesResponse.Parser);

    public static Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive => field ??=
        Rpc.Create(MethodType.DuplexStreaming, "Lease", "LeaseKeepAlive", LeaseKeepAliveRequest.Parser, LeaseKeepAliveResponse.Parser);

    public static Rpc<MemberListRequest, MemberListResponse> MemberList => field ??=
        Rpc.Unary("Cluster", "MemberList", MemberListRequest.Parser, MemberListResponse.Parser);

    public static Rpc<MemberAddRequest, MemberAddResponse> MemberAdd => field ??=
        Rpc.Unary("Cluster", "MemberAdd", MemberAddRequest.Parser, MemberAddResponse.Parser);

    public static Rpc<MemberRemoveRequest, MemberRemoveResponse> MemberRemove => field ??=
        Rpc.Unary("Cluster", "MemberRemove", MemberRemoveRequest.Parser, MemberRemoveResponse.Parser);

    public static Rpc<MemberUpdateRequest, MemberUpdateResponse> MemberUpdate => field ??=
        Rpc.Unary("Cluster", "MemberUpdate", MemberUpdateRequest.Parser, MemberUpdateResponse.Parser);

    public static Rpc<MemberPromoteRequest, MemberPromoteResponse> MemberPromote => field ??=
        Rpc.Unary("Cluster", "MemberPromote", MemberPromoteRequest.Parser, MemberPromoteResponse.Parser);

    public static Rpc<StatusRequest, StatusResponse> Status => field ??=
        Rpc.Unary("Maintenance", "Status", StatusRequest.Parser, StatusResponse.Parser);

    public static Rpc<AuthenticateRequest, AuthenticateResponse> Authenticate => field ??=
        Rpc.Unary("Auth", "Authenticate", AuthenticateRequest.Parser, AuthenticateResponse.Parser);

    public static Rpc<DefragmentRequest, DefragmentResponse> Defragment => field ??=
        Rpc.Unary("Maintenance", "Defragment", DefragmentRequest.Parser, DefragmentResponse.Parser);

    public static Rpc<HashRequest, HashResponse> Hash => field ??=
        Rpc.Unary("Maintenance", "Hash", HashRequest.Parser, HashResponse.Parser);

    public static Rpc<HashKVRequest, HashKVResponse> HashKv => field ??=
        Rpc.Unary("Maintenance", "HashKV", HashKVRequest.Parser, HashKVResponse.Parser);

    public static Rpc<AlarmRequest, AlarmResponse> Alarm => field ??=
        Rpc.Unary("Maintenance", "Alarm", AlarmRequest.Parser, AlarmResponse.Parser);

    /// <summary>An alarm request that only lists alarms.</summary>
    public static Rpc<AlarmRequest, AlarmResponse> AlarmList => field ??= Alarm with { Repeatable = true };

    public static Method<SnapshotRequest, SnapshotResponse> Snapshot => field ??=
        Rpc.Create(MethodType.ServerStreaming, "Maintenance", "Snapshot", SnapshotRequest.Parser, SnapshotResponse.Parser);

    /// <summary>An extension of this project's server, like the next two methods. Other servers return Unimplemented.</summary>
    public static Method<PrepareRequest, PrepareResponse> PrepareRestore => field ??=
        Rpc.Create(MethodType.ClientStreaming, "restorepb.Restore", "Prepare", PrepareRequest.Parser, PrepareResponse.Parser);

    public static Rpc<SwitchRequest, SwitchResponse> SwitchRestore => field ??=
        Rpc.Unary("restorepb.Restore", "Switch", SwitchRequest.Parser, SwitchResponse.Parser) with { Operation = "switch_restore" };

    public static Rpc<SwitchRequest, SwitchResponse> SwitchRestoreKeepingLeases => field ??=
        Rpc.Unary("restorepb.Restore", "SwitchKeepingLeases", SwitchRequest.Parser, SwitchResponse.Parser) with { Operation = "switch_restore" };

    public static Rpc<DiscardRequest, DiscardResponse> DiscardRestore => field ??=
        Rpc.Unary("restorepb.Restore", "Discard", DiscardRequest.Parser, DiscardResponse.Parser) with
        {
            Operation = "discard_restore",
            Repeatable = true,
        };

    public static Rpc<MoveLeaderRequest, MoveLeaderResponse> MoveLeader => field ??=
        Rpc.Unary("Maintenance", "MoveLeader", MoveLeaderRequest.Parser, MoveLeaderResponse.Parser);

    public static Rpc<DowngradeRequest, DowngradeResponse> Downgrade => field ??=
        Rpc.Unary("Maintenance", "Downgrade", DowngradeRequest.Parser, DowngradeResponse.Parser);

    public static Rpc<AuthEnableRequest, AuthEnableResponse> AuthEnable => field ??=
        Rpc.Unary("Auth", "AuthEnable", AuthEnableRequest.Parser, AuthEnableResponse.Parser);

    public static Rpc<AuthDisableRequest, AuthDisableResponse> AuthDisable => field ??=
        Rpc.Unary("Auth", "AuthDisable", AuthDisableRequest.Parser, AuthDisableResponse.Parser);

    public static Rpc<AuthStatusRequest, AuthStatusResponse> AuthStatus => field ??=
        Rpc.Unary("Auth", "AuthStatus", AuthStatusRequest.Parser, AuthStatusResponse.Parser);

    public static Rpc<AuthUserAddRequest, AuthUserAddResponse> UserAdd => field ??=
        Rpc.Unary("Auth", "UserAdd", AuthUserAddRequest.Parser, AuthUserAddResponse.Parser);

    public static Rpc<AuthUserGetRequest, AuthUserGetResponse> UserGet => field ??=
        Rpc.Unary("Auth", "UserGet", AuthUserGetRequest.Parser, AuthUserGetResponse.Parser);

    public static Rpc<AuthUserListRequest, AuthUserListResponse> UserList => field ??=
        Rpc.Unary("Auth", "UserList", AuthUserListRequest.Parser, AuthUserListResponse.Parser);

    public static Rpc<AuthUserDeleteRequest, AuthUserDeleteResponse> UserDelete => field ??=
        Rpc.Unary("Auth", "UserDelete", AuthUserDeleteRequest.Parser, AuthUserDeleteResponse.Parser);

    public static Rpc<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse> UserChangePassword => field ??=
        Rpc.Unary("Auth", "UserChangePassword", AuthUserChangePasswordRequest.Parser, AuthUserChangePasswordResponse.Parser);

    public static Rpc<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse> UserGrantRole => field ??=
        Rpc.Unary("Auth", "UserGrantRole", AuthUserGrantRoleRequest.Parser, AuthUserGrantRoleResponse.Parser);

    public static Rpc<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse> UserRevokeRole => field ??=
        Rpc.Unary("Auth", "UserRevokeRole", AuthUserRevokeRoleRequest.Parser, AuthUserRevokeRoleResponse.Parser);

    public static Rpc<AuthRoleAddRequest, AuthRoleAddResponse> RoleAdd => field ??=
        Rpc.Unary("Auth", "RoleAdd", AuthRoleAddRequest.Parser, AuthRoleAddResponse.Parser);

    public static Rpc<AuthRoleGetRequest, AuthRoleGetResponse> RoleGet => field ??=
        Rpc.Unary("Auth", "RoleGet", AuthRoleGetRequest.Parser, AuthRoleGetResponse.Parser);

    public static Rpc<AuthRoleListRequest, AuthRoleListResponse> RoleList => field ??=
        Rpc.Unary("Auth", "RoleList", AuthRoleListRequest.Parser, AuthRoleListResponse.Parser);

    public static Rpc<AuthRoleDeleteRequest, AuthRoleDeleteResponse> RoleDelete => field ??=
        Rpc.Unary("Auth", "RoleDelete", AuthRoleDeleteRequest.Parser, AuthRoleDeleteResponse.Parser);

    public static Rpc<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse> RoleGrantPermission => field ??=
        Rpc.Unary("Auth", "RoleGrantPermission", AuthRoleGrantPermissionRequest.Parser, AuthRoleGrantPermissionResponse.Parser);

    public static Rpc<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse> RoleRevokePermission => field ??=
        Rpc.Unary("Auth", "RoleRevokePermission", AuthRoleRevokePermissionRequest.Parser, AuthRoleRevokePermissionResponse.Parser);
}
