namespace Etcd.Simulation.Liveness;

/// <summary>What a lasting fault has done to a member, and hence what its clients may expect.</summary>
internal enum Health
{
    /// <summary>Serves every request.</summary>
    Healthy,

    /// <summary>Serves every request, at the pace of its disk.</summary>
    Slow,

    /// <summary>Its disk or apply thread is blocked: it refuses writes and linearizable reads, but forwards keep-alives.</summary>
    Stalled,

    /// <summary>Reaches all members but the leader: it refuses writes and linearizable reads, and has keep-alives relayed.</summary>
    CutFromLeader,

    /// <summary>Hears no other member: it refuses requests.</summary>
    Isolated,

    /// <summary>Is catching up, or hears a leader that it cannot reach: requests may time out.</summary>
    Impaired,

    /// <summary>Crashed or paused: nothing is expected.</summary>
    Down,
}
