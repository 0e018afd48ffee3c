using System.Text.Json.Serialization;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// The lifecycle state of a member's process. The names are sent to peers, and appear in snake case in
/// <c>etcd_server_state</c>.
/// </summary>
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

    /// <summary>Its data is corrupt, so no cluster can be recovered from it. Only reports have this state.</summary>
    Damaged,
}
