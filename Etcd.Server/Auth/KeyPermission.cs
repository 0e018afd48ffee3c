namespace Etcd.Server.Auth;

/// <summary>The kind of a permission, with the numbers of authpb.Permission.Type. Unknown numbers allow nothing and are preserved.</summary>
internal enum PermissionKind
{
    Read = 0,

    Write = 1,

    ReadWrite = 2,
}

/// <summary>A permission of a role. Its arrays are never modified.</summary>
/// <param name="Kind">The allowed access.</param>
/// <param name="Key">The key, or the first of the range.</param>
/// <param name="RangeEnd">The exclusive end of the range; empty for a single key, a zero byte for no end.</param>
internal sealed record KeyPermission(PermissionKind Kind, byte[] Key, byte[] RangeEnd)
{
    /// <summary>The exclusive end of its keys; null if there is none. All users of its role share the array.</summary>
    public byte[]? End { get; } = RangeEnd switch
    {
        [] => [.. Key, 0],
        [0] => null,
        _ => RangeEnd,
    };

    public bool Allows(KeyAccess access) =>
        Kind == PermissionKind.ReadWrite || Kind == (access == KeyAccess.Read ? PermissionKind.Read : PermissionKind.Write);

    /// <summary>Whether it was granted for exactly these keys.</summary>
    public bool IsAbout(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        Key.AsSpan().SequenceEqual(key) && RangeEnd.AsSpan().SequenceEqual(rangeEnd);

    /// <summary>Whether a range can be granted: the key is not empty, and the end is after the key.</summary>
    public static bool IsValidRange(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        !key.IsEmpty && (rangeEnd.IsEmpty || KeyRanges.IsOpenEnd(rangeEnd) || key.SequenceCompareTo(rangeEnd) < 0);
}
