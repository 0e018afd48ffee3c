using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Etcd.Client;

/// <summary>The lock that a key may belong to, parsed from the key's name. The store has no other record of locks.</summary>
/// <param name="Name">The lock's name.</param>
/// <param name="Kind">The kind of lock. An election's keys look like those of a mutex.</param>
/// <param name="IsReader">Whether it is a reader's key.</param>
/// <param name="Lease">The lease in the key's name, for a mutex.</param>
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
            // Only this client has semaphores, and its key names contain a '-'. Keys below "waiters" belong to a double barrier.
            return last.Contains('-', StringComparison.Ordinal) && !folder.Span.EndsWith("/waiters"u8)
                ? new LockKey(folder, EtcdLockKind.Semaphore, false, default)
                : null;
        }

        // The member keys of schedules and partitions are also named after their leases, but are not locks.
        if (folder.Span.EndsWith("/members"u8) && folder.ToString().Split('/') is [.., "schedules", _, _] or [.., "partitions", _, _, _])
            return null;
        return long.TryParse(last, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long lease)
            ? new LockKey(folder, EtcdLockKind.Mutex, false, new EtcdLeaseId(lease))
            : null;
    }

    /// <summary>Whether a key with this name and the given lease belongs to a lock.</summary>
    public bool Accepts(EtcdLeaseId lease) => !lease.IsNone && (Kind != EtcdLockKind.Mutex || lease == Lease);

    // Matches the names that UniqueKeys creates, and Go's, which have only the time. A leading zero would be a successor's mutex
    // key.
    [GeneratedRegex(@"\A[1-9][0-9]{16,18}(-[0-9a-f]{16})?\z")]
    private static partial Regex UniqueName();
}
