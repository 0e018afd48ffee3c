using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Membership.Changes;

/// <summary>The components of the member that <see cref="MemberChanges"/> uses.</summary>
internal sealed record MemberChangeDependencies
{
    public required MemberId Self { get; init; }

    public required MemberNode Node { get; init; }

    public required ClusterState Cluster { get; init; }

    /// <summary>Tells which members are connected.</summary>
    public required IPeerTransport Peers { get; init; }

    /// <summary>Sends requests to the leader.</summary>
    public required IPeerCalls Calls { get; init; }

    /// <summary>Finds the leader.</summary>
    public required LeaderForwarder Leader { get; init; }

    /// <summary>Whether to refuse changes that could cost the quorum (--strict-reconfig-check).</summary>
    public required bool IsStrict { get; init; }

    public required TimeProvider Clock { get; init; }

    public required ILogger Log { get; init; }
}
