namespace Etcd.Server.Admission;

/// <summary>The limit that a client has hit. docs/reference/limits.md lists them by their labels, which are these names in snake case.</summary>
internal enum Refusal
{
    /// <summary>Too many client connections.</summary>
    Connections,

    /// <summary>Too many open calls of one method.</summary>
    Calls,

    /// <summary>Too many watchers.</summary>
    Watchers,

    /// <summary>Other clients hold the memory.</summary>
    Memory,

    /// <summary>The call would not fit even alone.</summary>
    CallSize,

    /// <summary>The request exceeds --max-request-bytes.</summary>
    RequestSize,

    /// <summary>A transaction would read the store too many times over, or add too many keys.</summary>
    TxnSize,

    /// <summary>Too many writes or expensive transactions are in progress.</summary>
    WriteQueue,

    /// <summary>The leader has dropped writes that a follower forwarded. They time out there.</summary>
    ForwardedWrites,

    /// <summary>Too many passwords wait to be hashed.</summary>
    Passwords,

    /// <summary>The key index and the leases have used up their share.</summary>
    State,

    /// <summary>The store has reached --quota-backend-bytes.</summary>
    Quota,

    /// <summary>Users and roles, or alarms, have used up their share.</summary>
    Metadata,

    /// <summary>A watch was cancelled because the events of one revision do not fit.</summary>
    WatchRevision,

    /// <summary>A client that made no progress was evicted.</summary>
    Stalled,

    /// <summary>A client was evicted because the state has grown into its memory.</summary>
    Displaced,

    /// <summary>A caller above its share waited too long for a slot, or lost a connection or a stream to another caller.</summary>
    FairShare,

    /// <summary>
    /// The store has reached --quota-reserve-percent, and the write is not small and leased, or its caller has used its share.
    /// </summary>
    Reserve,

    /// <summary>A user's limit of requests (--user-limits).</summary>
    UserRequests,

    /// <summary>A user's limit of bytes written.</summary>
    UserWriteBytes,

    /// <summary>A user's limit of watches.</summary>
    UserWatches,

    /// <summary>A user's limit of leases.</summary>
    UserLeases,
}
