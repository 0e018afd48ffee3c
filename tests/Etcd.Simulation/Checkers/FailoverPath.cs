namespace Etcd.Simulation.Checkers;

/// <summary>The paths that runs must reach for the rules about repeated writes to mean anything.</summary>
internal enum FailoverPath
{
    /// <summary>A forwarded write was lost with its leader, and committed in a later term.</summary>
    Repeated,

    /// <summary>A client cancelled a write that was already forwarded.</summary>
    Cancelled,

    /// <summary>A member restarted with the extensions after running without them, or the reverse.</summary>
    ReleaseChanged,

    /// <summary>An attempt got the result of its own entry.</summary>
    Applied,

    /// <summary>An attempt got a stored result at once.</summary>
    Recalled,

    /// <summary>An attempt waited, and got the result of another one.</summary>
    Joined,

    /// <summary>An attempt got its result from a member that had no space left for the write.</summary>
    BeyondQuota,

    // The trailers of once.proto.
    Final,
    Lost,
    Stale,
    Unsupported,

    /// <summary>The leader refused an attempt that a follower had accepted.</summary>
    StaleAtLeader,

    /// <summary>A client fell back to etcdserverpb.KV.</summary>
    FellBack,

    /// <summary>A client gave up without knowing the outcome.</summary>
    Unknown,
}
