namespace Etcd.Bench.Profile.Bare.Cluster;

/// <summary>The kinds of messages between bare members. An index is a number of puts.</summary>
internal enum BareMessage : byte
{
    /// <summary>To the leader: a put that a follower's client has sent.</summary>
    Proposal,

    /// <summary>To a follower: the next put of the log.</summary>
    Entry,

    /// <summary>The same, if it is the oldest open proposal of that follower.</summary>
    OwnEntry,

    /// <summary>To the leader: the follower has synced up to the index.</summary>
    Synced,

    /// <summary>To a follower: a majority has synced up to the index.</summary>
    Commit,

    /// <summary>To a follower, and back.</summary>
    Heartbeat,
}
