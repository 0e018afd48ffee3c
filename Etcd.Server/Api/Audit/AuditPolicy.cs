using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Wire;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;

namespace Etcd.Server.Api.Audit;

/// <summary>Lists the calls that are not always recorded, so that a new method is audited by default.</summary>
internal static class AuditPolicy
{
    /// <summary>Whether a call is recorded only if it is denied.</summary>
    public static bool IsRead(string path, object? request) => MethodOf(path) switch
    {
        "Range" or "RangeStream" or "Watch" or "Leader" or "Observe" or "RevisionAt" or "ArchiveLineage" => true,
        "LeaseKeepAlive" or "LeaseTimeToLive" or "LeaseLeases" or "MemberList" or "Status" or "Check" or "List" or "Callers" => true,
        "AuthStatus" or "UserGet" or "UserList" or "RoleGet" or "RoleList" or "ManagedUsers" or "Security" or "TokenUsers" => true,
        "Alarm" => request is AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Get },
        "Txn" => request is RaftCommand txn && IsReadOnly(txn),
        _ => false,
    };

    /// <summary>Whether a call records each write as it happens, which may be long before the call returns.</summary>
    public static bool RecordsOwnWrites(string path) => MethodOf(path) is "Lock" or "Unlock" or "Campaign" or "Proclaim" or "Resign";

    /// <summary>Returns "Put" for "/etcdserverpb.KV/Put".</summary>
    public static ReadOnlySpan<char> MethodOf(string path) => path.AsSpan(path.LastIndexOf('/') + 1);

    private static bool IsReadOnly(RaftCommand txn)
    {
        try
        {
            return TxnRequestTree.Check(txn.Payload, out _).IsReadOnly;
        }
        catch (ProtoFormatException)
        {
            return false;
        }
    }
}
