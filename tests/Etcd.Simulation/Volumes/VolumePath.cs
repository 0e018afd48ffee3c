namespace Etcd.Simulation.Volumes;

/// <summary>The faults and outcomes that runs must reach for the rules of <see cref="ProofChecker"/> to mean anything.</summary>
internal enum VolumePath
{
    // The faults. Each run has one.
    OneRolledBack,
    MajorityRolledBack,

    /// <summary>A copy has its own peer URL, and lists the original's cluster.</summary>
    CopyWithOwnUrl,

    /// <summary>A copy has its own peer URL, and lists other members at other URLs.</summary>
    CopyWithOwnCluster,

    /// <summary>A copy has the original's flags, but cannot be reached at its URL.</summary>
    CopyWithSameFlags,
    Unreadable,

    /// <summary>A heartbeat showed a member that it was rolled back.</summary>
    RolledBackByLeader,

    /// <summary>A leader's message showed a member that it had diverged.</summary>
    DivergedByLeader,

    /// <summary>The terms of its peers showed a member that it had diverged.</summary>
    DivergedByPeers,

    /// <summary>A member refused to start because of a saved proof.</summary>
    ProofKept,

    /// <summary>A crash within <see cref="ProofChecker.SaveTime"/> lost a proof.</summary>
    ProofLost,

    /// <summary>A rolled-back member set its data aside, to join with a new ID.</summary>
    SetAside,

    /// <summary>A member stopped at startup because a peer with another history had another hash.</summary>
    HashesDiffered,

    /// <summary>After a rollback, all members served one history again under their old IDs.</summary>
    CaughtUp,

    /// <summary>So many members withdrew that no history had a quorum.</summary>
    NoQuorumLeft,

    /// <summary>Two histories mixed where a snapshot had left a gap in a member's record.</summary>
    MixedInGap,

    /// <summary>Such a gap left a diverged member without proof, and without a leader.</summary>
    StrandedInGap,

    /// <summary>A copy stopped, or refused to start.</summary>
    CopyRefused,

    /// <summary>A member with an unreadable directory refused to start.</summary>
    StartDenied,
}
