namespace Etcd.Simulation.Liveness;

/// <summary>What a lasting fault has done to a member, and hence what its clients may expect.</summary>
internal enum Health
{
    /// <summary>Serves every request.</summary>
    Healthy,

    /// <summary>Serves every request, at the pace of its disk.</summary>
    Slow,

    /// <summary>Its disk or apply thread is blocked: it refuses requests.</summary>
    Stalled,

    /// <summary>Hears no leader: it refuses requests.</summary>
    Leaderless,

    /// <summary>Is catching up, or hears a leader that it cannot reach: requests may time out.</summary>
    Impaired,

    /// <summary>Crashed or paused: nothing is expected.</summary>
    Down,
}
