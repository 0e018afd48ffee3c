using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>A member's view of itself and the cluster. All properties are thread-safe and never block.</summary>
internal interface IMemberStatus
{
    MemberId MemberId { get; }

    ulong ClusterId { get; }

    Term Term { get; }

    /// <summary>The leader, if one is known; during a fast election, still the previous one.</summary>
    MemberId Leader { get; }

    /// <summary>Why this member refuses writes and linearizable reads; null while it serves them.</summary>
    Outage? Outage { get; }

    LogIndex Committed { get; }

    LogIndex Applied { get; }

    /// <summary>The revision that readers see.</summary>
    long Revision { get; }

    long StoreBytes { get; }

    /// <summary>Bytes of the store that hold live records.</summary>
    long StoreBytesInUse { get; }

    /// <summary>The members, ascending by id, as of the last applied change.</summary>
    IReadOnlyList<Member> Members { get; }

    /// <summary>The version that all members agreed on, such as "3.7.0"; null until then.</summary>
    string? ClusterVersion { get; }

    /// <summary>The etcd version that this member reports, such as "3.7.1".</summary>
    string ServerVersion { get; }

    /// <summary>Whether this member is a learner: it serves few requests until it is promoted.</summary>
    bool IsLearner { get; }

    /// <summary>Whether clients still wait for the member to compare its data with the archive.</summary>
    bool AwaitsArchive => false;

    /// <summary>Whether the client ports still hold calls back, for example until the managed users exist.</summary>
    bool IsStarting => false;

    /// <summary>
    /// Cancelled once this member has had no leader for three election timeouts, or when it stalls; a new token replaces it then.
    /// Ends the streams whose clients require a leader.
    /// </summary>
    CancellationToken LeaderLost { get; }
}
