using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Historypb;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Restorepb;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>etcd's methods.</summary>
internal static class Methods
{
    public static readonly Rpc<RangeRequest, RangeAnswer> Range =
        Rpc.Of(Rpc.Create(MethodType.Unary, "KV", "Range", RangeRequest.Parser, RangeAnswer.Read));

    public static readonly WriteMethod<PutRequest, PutResponse> Put = new(
        Rpc.Unary("KV", "Put", PutRequest.Parser, PutResponse.Parser),
        static request => new WriteRequest { Put = request },
        static response => response.Put);

    public static readonly WriteMethod<DeleteRangeRequest, DeleteRangeResponse> DeleteRange = new(
        Rpc.Unary("KV", "DeleteRange", DeleteRangeRequest.Parser, DeleteRangeResponse.Parser),
        static request => new WriteRequest { DeleteRange = request },
        static response => response.DeleteRange);

    public static readonly WriteMethod<TxnRequest, TxnResponse> Txn = new(
        Rpc.Unary("KV", "Txn", TxnRequest.Parser, TxnResponse.Parser),
        static request => new WriteRequest { Txn = request },
        static response => response.Txn);

    /// <summary>A read-only transaction.</summary>
    public static readonly Rpc<TxnRequest, TxnResponse> ReadTxn = Txn.Plain with { Repeatable = true };

    /// <summary>Not etcd's: see once.proto.</summary>
    public static readonly Method<PositionRequest, PositionResponse> Position =
        Rpc.Create(MethodType.Unary, "oncepb.KV", "Position", PositionRequest.Parser, PositionResponse.Parser);

    /// <summary>gRPC's health check, without its fields. It needs no credentials, leader or disk.</summary>
    public static readonly Method<Empty, Empty> HealthCheck =
        Rpc.Create(MethodType.Unary, "grpc.health.v1.Health", "Check", Empty.Parser, Empty.Parser);

    public static readonly Rpc<CompactionRequest, CompactionResponse> Compact =
        Rpc.Unary("KV", "Compact", CompactionRequest.Parser, CompactionResponse.Parser);

    /// <summary>Not etcd's: other servers answer Unimplemented.</summary>
    public static readonly Rpc<RevisionAtRequest, RevisionAtResponse> RevisionAt =
        Rpc.Unary("historypb.History", "RevisionAt", RevisionAtRequest.Parser, RevisionAtResponse.Parser);

    public static readonly Method<RangeRequest, RangeAnswer> RangeStream =
        Rpc.Create(MethodType.ServerStreaming, "KV", "RangeStream", RangeRequest.Parser, RangeAnswer.ReadStreamed);

    /// <summary>Watch, with the caller's reader. A reader serves one stream at a time.</summary>
    public static Method<WatchRequest, WatchResponseFields> Watch(WatchResponseReader reader) =>
        Rpc.Create(MethodType.DuplexStreaming, "Watch", "Watch", WatchRequest.Parser, reader.Read);

    /// <summary>With an id that the caller has chosen: a retry would find the lease that the first attempt has created.</summary>
    public static readonly Rpc<LeaseGrantRequest, LeaseGrantResponse> LeaseGrantWithId =
        Rpc.Unary("Lease", "LeaseGrant", LeaseGrantRequest.Parser, LeaseGrantResponse.Parser);

    /// <summary>A retry may leave an unused lease behind, which expires.</summary>
    public static readonly Rpc<LeaseGrantRequest, LeaseGrantResponse> LeaseGrant = LeaseGrantWithId with { Repeatable = true };

    public static readonly Rpc<LeaseRevokeRequest, LeaseRevokeResponse> LeaseRevoke =
        Rpc.Unary("Lease", "LeaseRevoke", LeaseRevokeRequest.Parser, LeaseRevokeResponse.Parser);

    public static readonly Rpc<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse> LeaseTimeToLive =
        Rpc.Unary("Lease", "LeaseTimeToLive", LeaseTimeToLiveRequest.Parser, LeaseTimeToLiveResponse.Parser);

    public static readonly Rpc<LeaseLeasesRequest, LeaseLeasesResponse> LeaseLeases =
        Rpc.Unary("Lease", "LeaseLeases", LeaseLeasesRequest.Parser, LeaseLeasesResponse.Parser);

    public static readonly Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> LeaseKeepAlive =
        Rpc.Create(MethodType.DuplexStreaming, "Lease", "LeaseKeepAlive", LeaseKeepAliveRequest.Parser, LeaseKeepAliveResponse.Parser);

    public static readonly Rpc<MemberListRequest, MemberListResponse> MemberList =
        Rpc.Unary("Cluster", "MemberList", MemberListRequest.Parser, MemberListResponse.Parser);

    public static readonly Rpc<MemberAddRequest, MemberAddResponse> MemberAdd =
        Rpc.Unary("Cluster", "MemberAdd", MemberAddRequest.Parser, MemberAddResponse.Parser);

    public static readonly Rpc<MemberRemoveRequest, MemberRemoveResponse> MemberRemove =
        Rpc.Unary("Cluster", "MemberRemove", MemberRemoveRequest.Parser, MemberRemoveResponse.Parser);

    public static readonly Rpc<MemberUpdateRequest, MemberUpdateResponse> MemberUpdate =
        Rpc.Unary("Cluster", "MemberUpdate", MemberUpdateRequest.Parser, MemberUpdateResponse.Parser);

    public static readonly Rpc<MemberPromoteRequest, MemberPromoteResponse> MemberPromote =
        Rpc.Unary("Cluster", "MemberPromote", MemberPromoteRequest.Parser, MemberPromoteResponse.Parser);

    public static readonly Rpc<StatusRequest, StatusResponse> Status =
        Rpc.Unary("Maintenance", "Status", StatusRequest.Parser, StatusResponse.Parser);

    public static readonly Rpc<AuthenticateRequest, AuthenticateResponse> Authenticate =
        Rpc.Unary("Auth", "Authenticate", AuthenticateRequest.Parser, AuthenticateResponse.Parser);

    public static readonly Rpc<DefragmentRequest, DefragmentResponse> Defragment =
        Rpc.Unary("Maintenance", "Defragment", DefragmentRequest.Parser, DefragmentResponse.Parser);

    public static readonly Rpc<HashRequest, HashResponse> Hash =
        Rpc.Unary("Maintenance", "Hash", HashRequest.Parser, HashResponse.Parser);

    public static readonly Rpc<HashKVRequest, HashKVResponse> HashKv =
        Rpc.Unary("Maintenance", "HashKV", HashKVRequest.Parser, HashKVResponse.Parser);

    public static readonly Rpc<AlarmRequest, AlarmResponse> Alarm =
        Rpc.Unary("Maintenance", "Alarm", AlarmRequest.Parser, AlarmResponse.Parser);

    /// <summary>An alarm request that only lists alarms.</summary>
    public static readonly Rpc<AlarmRequest, AlarmResponse> AlarmList = Alarm with { Repeatable = true };

    public static readonly Method<SnapshotRequest, SnapshotResponse> Snapshot =
        Rpc.Create(MethodType.ServerStreaming, "Maintenance", "Snapshot", SnapshotRequest.Parser, SnapshotResponse.Parser);

    /// <summary>Not etcd's, like the two after it: other servers answer Unimplemented.</summary>
    public static readonly Method<PrepareRequest, PrepareResponse> PrepareRestore =
        Rpc.Create(MethodType.ClientStreaming, "restorepb.Restore", "Prepare", PrepareRequest.Parser, PrepareResponse.Parser);

    public static readonly Rpc<SwitchRequest, SwitchResponse> SwitchRestore =
        Rpc.Unary("restorepb.Restore", "Switch", SwitchRequest.Parser, SwitchResponse.Parser) with { Operation = "switch_restore" };

    public static readonly Rpc<SwitchRequest, SwitchResponse> SwitchRestoreKeepingLeases =
        Rpc.Unary("restorepb.Restore", "SwitchKeepingLeases", SwitchRequest.Parser, SwitchResponse.Parser) with { Operation = "switch_restore" };

    public static readonly Rpc<DiscardRequest, DiscardResponse> DiscardRestore =
        Rpc.Unary("restorepb.Restore", "Discard", DiscardRequest.Parser, DiscardResponse.Parser) with { Operation = "discard_restore", Repeatable = true };

    public static readonly Rpc<MoveLeaderRequest, MoveLeaderResponse> MoveLeader =
        Rpc.Unary("Maintenance", "MoveLeader", MoveLeaderRequest.Parser, MoveLeaderResponse.Parser);

    public static readonly Rpc<DowngradeRequest, DowngradeResponse> Downgrade =
        Rpc.Unary("Maintenance", "Downgrade", DowngradeRequest.Parser, DowngradeResponse.Parser);

    public static readonly Rpc<AuthEnableRequest, AuthEnableResponse> AuthEnable =
        Rpc.Unary("Auth", "AuthEnable", AuthEnableRequest.Parser, AuthEnableResponse.Parser);

    public static readonly Rpc<AuthDisableRequest, AuthDisableResponse> AuthDisable =
        Rpc.Unary("Auth", "AuthDisable", AuthDisableRequest.Parser, AuthDisableResponse.Parser);

    public static readonly Rpc<AuthStatusRequest, AuthStatusResponse> AuthStatus =
        Rpc.Unary("Auth", "AuthStatus", AuthStatusRequest.Parser, AuthStatusResponse.Parser);

    public static readonly Rpc<AuthUserAddRequest, AuthUserAddResponse> UserAdd =
        Rpc.Unary("Auth", "UserAdd", AuthUserAddRequest.Parser, AuthUserAddResponse.Parser);

    public static readonly Rpc<AuthUserGetRequest, AuthUserGetResponse> UserGet =
        Rpc.Unary("Auth", "UserGet", AuthUserGetRequest.Parser, AuthUserGetResponse.Parser);

    public static readonly Rpc<AuthUserListRequest, AuthUserListResponse> UserList =
        Rpc.Unary("Auth", "UserList", AuthUserListRequest.Parser, AuthUserListResponse.Parser);

    public static readonly Rpc<AuthUserDeleteRequest, AuthUserDeleteResponse> UserDelete =
        Rpc.Unary("Auth", "UserDelete", AuthUserDeleteRequest.Parser, AuthUserDeleteResponse.Parser);

    public static readonly Rpc<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse> UserChangePassword =
        Rpc.Unary("Auth", "UserChangePassword", AuthUserChangePasswordRequest.Parser, AuthUserChangePasswordResponse.Parser);

    public static readonly Rpc<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse> UserGrantRole =
        Rpc.Unary("Auth", "UserGrantRole", AuthUserGrantRoleRequest.Parser, AuthUserGrantRoleResponse.Parser);

    public static readonly Rpc<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse> UserRevokeRole =
        Rpc.Unary("Auth", "UserRevokeRole", AuthUserRevokeRoleRequest.Parser, AuthUserRevokeRoleResponse.Parser);

    public static readonly Rpc<AuthRoleAddRequest, AuthRoleAddResponse> RoleAdd =
        Rpc.Unary("Auth", "RoleAdd", AuthRoleAddRequest.Parser, AuthRoleAddResponse.Parser);

    public static readonly Rpc<AuthRoleGetRequest, AuthRoleGetResponse> RoleGet =
        Rpc.Unary("Auth", "RoleGet", AuthRoleGetRequest.Parser, AuthRoleGetResponse.Parser);

    public static readonly Rpc<AuthRoleListRequest, AuthRoleListResponse> RoleList =
        Rpc.Unary("Auth", "RoleList", AuthRoleListRequest.Parser, AuthRoleListResponse.Parser);

    public static readonly Rpc<AuthRoleDeleteRequest, AuthRoleDeleteResponse> RoleDelete =
        Rpc.Unary("Auth", "RoleDelete", AuthRoleDeleteRequest.Parser, AuthRoleDeleteResponse.Parser);

    public static readonly Rpc<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse> RoleGrantPermission =
        Rpc.Unary("Auth", "RoleGrantPermission", AuthRoleGrantPermissionRequest.Parser, AuthRoleGrantPermissionResponse.Parser);

    public static readonly Rpc<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse> RoleRevokePermission =
        Rpc.Unary("Auth", "RoleRevokePermission", AuthRoleRevokePermissionRequest.Parser, AuthRoleRevokePermissionResponse.Parser);
}
