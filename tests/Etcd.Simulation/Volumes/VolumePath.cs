namespace Etcd.Simulation.Volumes;

/// <summary>The outcomes that runs must reach for the rules to mean anything.</summary>
internal enum VolumePath
{
    /// <summary>A whole run had no mistake.</summary>
    Faultless,
    Grown,
    Shrunk,

    // The verdicts.
    RolledBack,
    Diverged,
    Removed,

    // The reasons to wait.
    BehindArchive,
    Rival,

    /// <summary>Two histories served side by side, and alerted.</summary>
    RivalsAlerted,

    /// <summary>A member set its data aside, to join with a new ID.</summary>
    SetAside,
    Forced,
    RecoveredFromMember,
    RecoveredFromArchive,

    /// <summary>A recovery needed no choice, and was compared with the archive's writes.</summary>
    RecoveredUnasked,

    /// <summary>A peer got a request of a member's next process, while the stream of the last one was still arriving.</summary>
    LateStream,

    /// <summary>A member stopped at startup because a peer with another history had another hash.</summary>
    HashesDiffered,

    /// <summary>A copy stopped, or refused to start.</summary>
    CopyRefused,

    /// <summary>A member with an unreadable directory refused to start.</summary>
    StartDenied,

    // Only beside a second deployment.
    StrayMounted,

    /// <summary>Both deployments served for a minute with one archive, and alerted.</summary>
    ArchiveAlerted,

    /// <summary>An operator has settled the archive without a recovery.</summary>
    Kept,
}
