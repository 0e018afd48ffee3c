using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Permissions;

/// <summary>
/// Checks the permissions for a request: on every key that it reads, compares, writes or returns, including nested transactions, and on
/// the keys of a lease that it uses, because a user who can attach to a lease can let these keys expire. Each check returns the error, or
/// null if the request is allowed. Any thread.
/// </summary>
internal readonly struct RequestPermissions(AuthSnapshot auth, AuthInfo who, LeaseManager leases)
{
    // About a hundred keys.
    private const int QuickLeaseBytes = 32 << 10;

    private readonly AuthUser? _user = auth.Users.GetValueOrDefault(who.Username);

    /// <summary>
    /// Whether to refuse a lease with many keys without checking them, for a thread that must not take long. After a refusal, check again
    /// on another thread.
    /// </summary>
    public bool IsQuick { get; init; }

    /// <summary>Checks a command of the log.</summary>
    /// <param name="field">Its kind; see <see cref="CommandFields"/>.</param>
    /// <param name="payload">The encoded request.</param>
    public EtcdError? Command(int field, ReadOnlyMemory<byte> payload) => field switch
    {
        CommandFields.Put => Put(new PutRequestView(payload.Span), checksLease: true),
        CommandFields.DeleteRange => DeleteRange(new DeleteRangeRequestView(payload.Span)),
        CommandFields.Txn => Txn(TxnRequestTree.Read(payload)),
        CommandFields.LeaseRevoke => LeaseKeys(new LeaseId(LeaseRevokeRequest.Parser.ParseKnown(payload.Span).ID), KeyAccess.Write),
        CommandFields.AuthUserGet when AuthUserGetRequest.Parser.ParseKnown(payload.Span).Name == who.Username => null,
        CommandFields.AuthRoleGet when auth.HasRole(who.Username, AuthRoleGetRequest.Parser.ParseKnown(payload.Span).Role) => null,
        CommandFields.AuthEnable or CommandFields.AuthDisable or CommandFields.AuthUserGet or CommandFields.AuthRoleGet
            or CommandFields.AuthUserAdd or CommandFields.AuthUserDelete or CommandFields.AuthUserChangePassword
            or CommandFields.AuthUserGrantRole or CommandFields.AuthUserRevokeRole or CommandFields.AuthUserList
            or CommandFields.AuthRoleAdd or CommandFields.AuthRoleDelete or CommandFields.AuthRoleGrantPermission
            or CommandFields.AuthRoleRevokePermission or CommandFields.AuthRoleList => auth.CheckAdmin(who),
        _ => null,
    };

    /// <summary>Checks both branches of a transaction, whatever its conditions will decide.</summary>
    public EtcdError? Txn(TxnRequestTree txn) => Txn(txn, allowed: []);

    /// <summary>Checks the keys of a lease; an unknown lease has none. Skipped for root, because there may be many.</summary>
    public EtcdError? LeaseKeys(LeaseId lease, KeyAccess access) => lease.IsNone || !auth.IsEnabled || _user is { IsRoot: true } ? null
        : IsQuick && leases.BytesToListKeys(lease) > QuickLeaseBytes ? EtcdErrors.PermissionDenied
        : leases.FirstOfKeys(lease, KeyCheck(this, access));

    private static Func<ReadOnlyMemory<byte>, EtcdError?> KeyCheck(RequestPermissions permissions, KeyAccess access) =>
        key => permissions.Keys(access, key.Span, default);

    private EtcdError? Keys(KeyAccess access, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        who.Revision >= auth.Revision && _user is not null && _user.May(access, key, rangeEnd) ? null : auth.CheckKeys(who, access, key, rangeEnd);

    private EtcdError? Put(in PutRequestView put, bool checksLease) =>
        Keys(KeyAccess.Write, put.Key, default)
        ?? (checksLease ? LeaseKeys(put.Lease, KeyAccess.Write) : null)
        ?? (put.PrevKv ? Keys(KeyAccess.Read, put.Key, default) : null);

    private EtcdError? DeleteRange(in DeleteRangeRequestView delete) =>
        Keys(KeyAccess.Write, delete.Key, delete.RangeEnd) ?? (delete.PrevKv ? Keys(KeyAccess.Read, delete.Key, delete.RangeEnd) : null);

    // Each lease is checked once: both its keys and the puts that name it may be many.
    private EtcdError? Txn(TxnRequestTree txn, HashSet<LeaseId> allowed)
    {
        foreach (CompareCondition compare in txn.Compares)
        {
            if (Keys(KeyAccess.Read, compare.Key.Span, compare.RangeEnd.Span) is { } refusal)
                return refusal;
        }

        return Ops(txn.Success, allowed) ?? Ops(txn.Failure, allowed);
    }

    private EtcdError? Ops(TxnOps ops, HashSet<LeaseId> allowed)
    {
        foreach (TxnOp op in ops)
        {
            if (Op(op, allowed) is { } refusal)
                return refusal;
        }

        return null;
    }

    private EtcdError? Op(in TxnOp op, HashSet<LeaseId> allowed)
    {
        switch (op.Kind)
        {
            case TxnOpKind.Range:
                Storage.RangeQuery range = RangeRequestReader.Read(op.Payload.Span);
                return Keys(KeyAccess.Read, range.Key, range.RangeEnd);
            case TxnOpKind.Put:
                var put = new PutRequestView(op.Payload.Span);
                return Put(put, checksLease: !put.Lease.IsNone && allowed.Add(put.Lease));
            case TxnOpKind.DeleteRange:
                return DeleteRange(new DeleteRangeRequestView(op.Payload.Span));
            case TxnOpKind.Txn:
                return Txn(op.Nested!.Value, allowed);
            default:
                return null;
        }
    }
}
