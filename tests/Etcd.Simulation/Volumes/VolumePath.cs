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
    BehindArchive,

    /// <summary>Two histories served side by side, and alerted.</summary>
    RivalsAlerted,

    /// <summary>A member set its data aside, to join with a new ID.</summary>
    SetAside,
    Forced,
    Restored,
    RecoveredFromMember,
    RecoveredFromArchive,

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

    /// <summary>The second deployment continued the first one's archive while that was wholly down. That ends the run.</summary>
    Superseded,
}
