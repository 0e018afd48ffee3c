using System.Text.Json.Serialization;

namespace Etcd.Server.Lifecycle;

/// <summary>What a member's process is doing. Peers get these names, and <c>etcd_server_state</c> has them in snake case.</summary>
internal enum MemberState
{
    /// <summary>It takes part in its cluster, with or without a leader.</summary>
    Running,

    /// <summary>It has no data, and waits to found or join a cluster.</summary>
    [JsonStringEnumMemberName("Empty")]
    Waiting,

    /// <summary>It builds a new cluster from its data or from the archive.</summary>
    Recovering,

    /// <summary>Its ID was removed or replaced.</summary>
    Removed,

    /// <summary>It lacks entries that it has acknowledged, or that the archive has.</summary>
    RolledBack,

    /// <summary>It has committed entries that a quorum lacks.</summary>
    Diverged,

    /// <summary>It is opening its data. The metric has no label for that.</summary>
    Starting,

    /// <summary>Its data is corrupt, so no cluster is made from it. Only reports have this state.</summary>
    Damaged,
}
