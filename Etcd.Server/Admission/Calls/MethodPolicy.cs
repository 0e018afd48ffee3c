using Etcd.Server.Admission.Estimates;
using Grpc.Core;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// The slots and memory that a call reserves before its method runs. Requests and responses are counted for every method. A method that
/// is not listed here is assumed to be expensive, so that few of its calls run concurrently. List a method once its work is constant,
/// or once it reserves memory for the work itself.
/// </summary>
/// <param name="SlotPool">Limits the method's open calls.</param>
/// <param name="Type">Which sides stream.</param>
/// <param name="WorkBytes">Returns the bytes that each call reserves at its start; null to reserve nothing.</param>
internal sealed record MethodPolicy(SlotPool SlotPool, MethodType Type, Func<long>? WorkBytes)
{
    // A copy of the usage counters of every caller.
    private const long UsageBytes = 2 * CallerTable.CountMax * 128;

    /// <summary>The longest request; longer ones are too large.</summary>
    public long RequestBytesMax { get; private init; } = long.MaxValue;

    /// <summary>Whether requests become message objects. The frequent methods keep them as bytes.</summary>
    public bool ParsesRequests { get; private init; } = true;

    /// <summary>The policy of a gRPC method, which its calls through the gateway share.</summary>
    public static MethodPolicy Of(IMethod method, AdmissionControl control, MetadataSize metadata)
    {
        return (method.ServiceName[..method.ServiceName.IndexOf('.', StringComparison.Ordinal)], method.Name) switch
        {
            ("etcdserverpb" or "oncepb", "Put" or "DeleteRange" or "Txn" or "Range" or "RangeStream" or "Compact") => Own() with { ParsesRequests = false },
            ("etcdserverpb", "LeaseKeepAlive") => Own(SlotKind.Essential),
            ("etcdserverpb" or "grpc", "Watch") or ("v3lockpb", "Lock") or ("v3electionpb", "Campaign" or "Observe") => Own(SlotKind.Lasting),
            ("v3lockpb", "Unlock") or ("v3electionpb", "Proclaim" or "Leader" or "Resign") => Own(),
            ("oncepb", "Position") or ("grpc", "Check" or "List") or ("historypb", "RevisionAt" or "ArchiveLineage") => Own(),
            ("usagepb", "Callers" or "Security") => Reserving(static () => UsageBytes),
            ("usagepb", "ManagedUsers" or "TokenUsers") => Reserving(() => metadata.UserBytes),
            ("restorepb", "Prepare" or "Switch" or "SwitchKeepingLeases" or "Discard") => Own(),
            ("etcdserverpb", "LeaseGrant" or "LeaseRevoke" or "LeaseTimeToLive" or "LeaseLeases") => Own(),
            ("etcdserverpb", "Defragment" or "Hash" or "HashKV" or "Snapshot" or "MoveLeader" or "Downgrade") => Own(),
            ("etcdserverpb", "AuthEnable" or "AuthDisable" or "AuthStatus" or "Authenticate") => Naming(null),
            ("etcdserverpb", "UserAdd" or "UserChangePassword" or "RoleAdd") => Naming(null),
            ("etcdserverpb", "UserDelete" or "UserRevokeRole" or "RoleDelete" or "RoleRevokePermission") => Naming(null),

            // These methods return users and roles, or at most double their size.
            ("etcdserverpb", "UserGet" or "UserList" or "RoleGet" or "RoleList") => Naming(() => metadata.UserBytes),
            ("etcdserverpb", "UserGrantRole" or "RoleGrantPermission") => Naming(() => metadata.UserBytes),
            ("etcdserverpb", "MemberAdd" or "MemberUpdate") => Naming(() => metadata.ClusterBytes),
            ("etcdserverpb", "MemberRemove" or "MemberList" or "MemberPromote" or "Alarm" or "Status") => Reserving(() => metadata.ClusterBytes),
            _ => Reserving(() => control.LargestBytes / 2),
        };

        MethodPolicy Own(SlotKind kind = SlotKind.Short) => new(new SlotPool(method.FullName, control.Budget.CallsPerMethod, kind), method.Type, null);
        MethodPolicy Reserving(Func<long>? workBytes) => Own() with { WorkBytes = workBytes };

        // Even lookups go through the log, and every member parses their names outside any reservation.
        MethodPolicy Naming(Func<long>? workBytes) => Reserving(workBytes) with { RequestBytesMax = metadata.RequestBytesMax };
    }

    /// <summary>The policy of the plain HTTP endpoints, whose responses are small.</summary>
    public static MethodPolicy OfHttp(AdmissionControl control) => new(new SlotPool("HTTP", control.Budget.CallsPerMethod), MethodType.Unary, null);
}
