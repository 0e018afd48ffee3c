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
    /// <summary>It holds the lock, or leads.</summary>
    Holding,

    /// <summary>It waits.</summary>
    Waiting,

    /// <summary>It belongs to a semaphore whose keys do not say how many places there are.</summary>
    Unknown,

    /// <summary>
    /// It is not recognizable as this lock's key, but newer keys wait for it: other data below the lock's name, a key that has lost its lease, or
    /// that of a lock with a longer name.
    /// </summary>
    Blocking,
}

/// <summary>How a measured duration relates to the true one.</summary>
public enum EtcdHoldTimeBound
{
    /// <summary>It is the true one, to about a second.</summary>
    Exact,

    /// <summary>The true one is at least as long: the history does not reach back further.</summary>
    AtLeast,

    /// <summary>The true one is at most as long: it includes the time of waiting.</summary>
    AtMost,
}

/// <summary>A lock or an election, with its holders and waiters.</summary>
/// <param name="Name">The name, as for <see cref="EtcdMutex"/> or <c>etcdctl lock</c>.</param>
/// <param name="Kind">The kind.</param>
/// <param name="Places">The places of a semaphore, if its keys tell.</param>
/// <param name="Entries">Its keys, oldest first. Callers that share a session wait for a mutex in their process, with one key between them.</param>
public sealed record EtcdLockInfo(EtcdKey Name, EtcdLockKind Kind, int? Places, IReadOnlyList<EtcdLockEntry> Entries);

/// <summary>A holder or waiter of a lock.</summary>
/// <param name="Key">Its key.</param>
/// <param name="Lease">Its session's lease.</param>
/// <param name="FencingRevision">The revision that created the key.</param>
/// <param name="State">Whether it holds the lock.</param>
/// <param name="IsReader">Whether it is a reader of a read-write lock.</param>
/// <param name="Owner">Who it is: service, host and process, or else the key's value. Empty if the client stored none.</param>
/// <param name="RequestedAt">When it asked for the lock, by its own clock; null if it did not say.</param>
public sealed record EtcdLockEntry(
    EtcdKey Key, EtcdLeaseId Lease, long FencingRevision, EtcdLockState State, bool IsReader, string Owner, DateTimeOffset? RequestedAt);

/// <summary>For how long a lock has been held.</summary>
/// <param name="Since">The start of the duration.</param>
/// <param name="Bound">How the duration relates to the true one.</param>
public readonly record struct EtcdHoldTime(DateTimeOffset Since, EtcdHoldTimeBound Bound);
