using Etcd.Protocol.Errors;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Lease;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Permissions;

/// <summary>
/// Checks the permissions for a request: on every key that it reads, compares, writes or returns, including nested transactions, and on
/// the keys of a lease that it uses, because a user who can attach to a lease can let these keys expire. Thread-safe.
/// </summary>
internal static class RequestPermissions
{
    /// <summary>Checks a put.</summary>
    /// <returns>The error; null if allowed.</returns>
    public static EtcdError? Put(AuthSnapshot auth, AuthInfo who, LeaseManager leases, in PutRequestView put, bool checksLease = true) =>
        auth.CheckKeys(who, KeyAccess.Write, put.Key, default)
        ?? (checksLease ? Lease(auth, who, leases, put.Lease) : null)
        ?? (put.PrevKv ? auth.CheckKeys(who, KeyAccess.Read, put.Key, default) : null);

    /// <summary>Checks a delete.</summary>
    /// <returns>The error; null if allowed.</returns>
    public static EtcdError? DeleteRange(AuthSnapshot auth, AuthInfo who, in DeleteRangeRequestView delete) =>
        auth.CheckKeys(who, KeyAccess.Write, delete.Key, delete.RangeEnd)
        ?? (delete.PrevKv ? auth.CheckKeys(who, KeyAccess.Read, delete.Key, delete.RangeEnd) : null);

    /// <summary>Checks both branches of a transaction, whatever its conditions will decide.</summary>
    /// <returns>The error; null if allowed.</returns>
    public static EtcdError? Txn(AuthSnapshot auth, AuthInfo who, LeaseManager leases, TxnRequestTree txn) => Txn(auth, who, leases, txn, allowed: []);

    // Each lease is checked once: both its keys and the puts that name it may be many.
    private static EtcdError? Txn(AuthSnapshot auth, AuthInfo who, LeaseManager leases, TxnRequestTree txn, HashSet<LeaseId> allowed)
    {
        foreach (CompareCondition compare in txn.Compares)
        {
            if (auth.CheckKeys(who, KeyAccess.Read, compare.Key.Span, compare.RangeEnd.Span) is { } refusal)
                return refusal;
        }

        return Ops(auth, who, leases, txn.Success, allowed) ?? Ops(auth, who, leases, txn.Failure, allowed);
    }

    /// <summary>Checks the use of a lease: the user must have write access to its keys. An unknown lease has none.</summary>
    /// <returns>The error; null if allowed.</returns>
    public static EtcdError? Lease(AuthSnapshot auth, AuthInfo who, LeaseManager leases, LeaseId lease) =>
        LeaseKeys(auth, who, leases, lease, KeyAccess.Write);

    /// <summary>Checks the keys of a lease. Skipped for root, because there may be many.</summary>
    /// <param name="auth">Users and permissions.</param>
    /// <param name="who">The user.</param>
    /// <param name="leases">Provides the keys of leases.</param>
    /// <param name="lease">The lease, or none.</param>
    /// <param name="access">The kind of access to the keys.</param>
    /// <returns>The error; null if allowed.</returns>
    public static EtcdError? LeaseKeys(AuthSnapshot auth, AuthInfo who, LeaseManager leases, LeaseId lease, KeyAccess access) =>
        lease.IsNone || auth.CheckAdmin(who) is null
            ? null
            : leases.FirstOfKeys(lease, key => auth.CheckKeys(who, access, key.Span, default));

    private static EtcdError? Ops(AuthSnapshot auth, AuthInfo who, LeaseManager leases, TxnOps ops, HashSet<LeaseId> allowed)
    {
        foreach (TxnOp op in ops)
        {
            if (Op(auth, who, leases, op, allowed) is { } refusal)
                return refusal;
        }

        return null;
    }

    private static EtcdError? Op(AuthSnapshot auth, AuthInfo who, LeaseManager leases, in TxnOp op, HashSet<LeaseId> allowed)
    {
        switch (op.Kind)
        {
            case TxnOpKind.Range:
                Storage.RangeQuery range = RangeRequestReader.Read(op.Payload.Span);
                return auth.CheckKeys(who, KeyAccess.Read, range.Key, range.RangeEnd);
            case TxnOpKind.Put:
                var put = new PutRequestView(op.Payload.Span);
                return Put(auth, who, leases, put, checksLease: !put.Lease.IsNone && allowed.Add(put.Lease));
            case TxnOpKind.DeleteRange:
                return DeleteRange(auth, who, new DeleteRangeRequestView(op.Payload.Span));
            case TxnOpKind.Txn:
                return Txn(auth, who, leases, op.Nested!.Value, allowed);
            default:
                return null;
        }
    }
}
