using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Etcd.Client;

/// <summary>What a key's name says about the lock that it may belong to. The store has no other record of locks.</summary>
/// <param name="Name">The lock's name.</param>
/// <param name="Kind">The kind. An election has the keys of a mutex.</param>
/// <param name="IsReader">Whether it is a reader's key.</param>
/// <param name="Lease">The lease that the key names, if it is a mutex's.</param>
internal readonly partial record struct LockKey(EtcdKey Name, EtcdLockKind Kind, bool IsReader, EtcdLeaseId Lease)
{
    /// <returns>Null if no lock has such a key.</returns>
    public static LockKey? Parse(EtcdKey key)
    {
        int slash = key.Span.LastIndexOf((byte)'/');
        if (slash < 0 || key.Length - slash > 64)
            return null;
        EtcdKey folder = key.Memory[..slash];
        string last = Encoding.ASCII.GetString(key.Span[(slash + 1)..]);
        if (UniqueName().IsMatch(last))
        {
            // IEtcdLocks puts semaphores of any name into this folder.
            ReadOnlySpan<byte> parent = folder.Span[..Math.Max(0, folder.Span.LastIndexOf((byte)'/'))];
            if (parent[(parent.LastIndexOf((byte)'/') + 1)..].SequenceEqual("semaphores"u8))
                return new LockKey(folder, EtcdLockKind.Semaphore, false, default);
            bool isReader = folder.Span.EndsWith("/read"u8);
            if (isReader || folder.Span.EndsWith("/write"u8))
                return new LockKey(folder.Memory[..folder.Span.LastIndexOf((byte)'/')], EtcdLockKind.ReadWrite, isReader, default);
            // Go has no semaphore, and the other folder is a double barrier's.
            return last.Contains('-', StringComparison.Ordinal) && !folder.Span.EndsWith("/waiters"u8)
                ? new LockKey(folder, EtcdLockKind.Semaphore, false, default)
                : null;
        }

        // The instances of schedules and partitions are named after their leases too.
        if (folder.Span.EndsWith("/members"u8) && folder.ToString().Split('/') is [.., "schedules", _, _] or [.., "partitions", _, _, _])
            return null;
        return long.TryParse(last, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long lease)
            ? new LockKey(folder, EtcdLockKind.Mutex, false, new EtcdLeaseId(lease))
            : null;
    }

    /// <summary>Whether a key of this name with this lease is a lock's.</summary>
    public bool Accepts(EtcdLeaseId lease) => !lease.IsNone && (Kind != EtcdLockKind.Mutex || lease == Lease);

    // As UniqueKeys writes them; Go's have only the time. A leading zero marks a successor's key.
    [GeneratedRegex(@"\A[1-9][0-9]{16,18}(-[0-9a-f]{16})?\z")]
    private static partial Regex UniqueName();
}
