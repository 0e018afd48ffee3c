namespace Etcd.Client;

/// <summary>The kind of a lock, as far as its keys tell.</summary>
public enum EtcdLockKind
{
    /// <summary>A lock with one holder.</summary>
    Mutex,

    /// <summary>An election, whose holder is the leader.</summary>
    Election,

    /// <summary>A lock for many readers or one writer.</summary>
    ReadWrite,

    /// <summary>A semaphore.</summary>
    Semaphore,
}

/// <summary>Whether a key holds its lock.</summary>
public enum EtcdLockState
{
    /// <summary>The key's owner holds the lock, or leads the election.</summary>
    Holding,

    /// <summary>The key's owner waits for the lock.</summary>
    Waiting,

    /// <summary>The key belongs to a semaphore whose keys do not record the number of slots.</summary>
    Unknown,

    /// <summary>
    /// The key is not recognizable as one of this lock's, but newer keys wait for it. It may be other data below the lock's name, a
    /// key that has lost its lease, or the key of a lock with a longer name.
    /// </summary>
    Blocking,
}

/// <summary>How a measured duration relates to the true one.</summary>
public enum EtcdHoldTimeBound
{
    /// <summary>The duration is accurate to about a second.</summary>
    Exact,

    /// <summary>The true duration is at least this long, because the history does not reach back further.</summary>
    AtLeast,

    /// <summary>The true duration is at most this long, because the measurement includes the time spent waiting.</summary>
    AtMost,
}

/// <summary>A lock or an election, with its holders and waiters.</summary>
/// <param name="Name">The name, as for <see cref="EtcdMutex"/> or <c>etcdctl lock</c>.</param>
/// <param name="Kind">The kind.</param>
/// <param name="Places">The number of slots of a semaphore; null unless its keys record it.</param>
/// <param name="Entries">
/// The lock's keys, oldest first. Callers that share a session share one key for a mutex, and wait for each other in their
/// process.
/// </param>
public sealed record EtcdLockInfo(EtcdKey Name, EtcdLockKind Kind, int? Places, IReadOnlyList<EtcdLockEntry> Entries);

/// <summary>A holder or waiter of a lock.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Lease">Its session's lease.</param>
/// <param name="FencingRevision">The revision that created the key.</param>
/// <param name="State">Whether it holds the lock.</param>
/// <param name="IsReader">Whether it is a reader of a read-write lock.</param>
/// <param name="Owner">The owner's service, host and process, or else the key's value. Empty if the client stored no value.</param>
/// <param name="RequestedAt">When the owner requested the lock, by its own clock; null if the key does not record that.</param>
public sealed record EtcdLockEntry(
    EtcdKey Key, EtcdLeaseId Lease, long FencingRevision, EtcdLockState State, bool IsReader, string Owner, DateTimeOffset? RequestedAt);

/// <summary>For how long a lock has been held.</summary>
/// <param name="Since">The start of the duration.</param>
/// <param name="Bound">How the duration relates to the true one.</param>
public readonly record struct EtcdHoldTime(DateTimeOffset Since, EtcdHoldTimeBound Bound);
