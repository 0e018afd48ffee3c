using Etcd.Protocol.Errors;

namespace Etcd.Server.Auth.Permissions;

/// <summary>Decides whether a user may read or write keys. Thread-safe.</summary>
internal static class KeyPermissionChecks
{
    /// <summary>Checks whether a user may read or write keys.</summary>
    /// <param name="rights">Users and roles.</param>
    /// <param name="who">The user.</param>
    /// <param name="access">The kind of access.</param>
    /// <param name="key">The key, or the first of the range.</param>
    /// <param name="rangeEnd">Empty for a single key, a zero byte for no end.</param>
    /// <returns>The error; null if allowed.</returns>
    public static EtcdError? CheckKeys(this AuthSnapshot rights, AuthInfo who, KeyAccess access, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        if (!rights.IsEnabled)
            return null;

        if (who.Revision == 0)
            return EtcdErrors.UserEmpty;

        if (who.Revision < rights.Revision)
            return EtcdErrors.AuthOldRevision;

        return rights.Users.TryGetValue(who.Username, out AuthUser? user) && user.May(access, key, rangeEnd) ? null : EtcdErrors.PermissionDenied;
    }

    /// <summary>Checks whether a user may read or write each of several keys.</summary>
    /// <returns>The error; null if allowed, or if there are no keys.</returns>
    public static EtcdError? CheckEach(this AuthSnapshot rights, AuthInfo who, KeyAccess access, IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        // As in etcd, root may do this even with an old revision.
        if (rights.CheckAdmin(who) is null)
            return null;

        foreach (ReadOnlyMemory<byte> key in keys)
        {
            if (rights.CheckKeys(who, access, key.Span, default) is { } refusal)
                return refusal;
        }

        return null;
    }
}
