using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.LiveRestore;

/// <summary>The components of the member that a restore uses.</summary>
internal sealed record RestoreDependencies
{
    public required MemberId Self { get; init; }

    public required MemberNode Node { get; init; }

    public required StateMachine Machine { get; init; }

    public required MvccStore Store { get; init; }

    public required LeaseManager Leases { get; init; }

    public required RefusalRecorder RefusalRecorder { get; init; }

    /// <summary>The prepared states on this member.</summary>
    public required PreparedStates States { get; init; }

    public required ClusterState Cluster { get; init; }

    /// <summary>Tells which members are connected.</summary>
    public required IPeerTransport Peers { get; init; }

    /// <summary>Sends requests to them.</summary>
    public required IPeerCalls Calls { get; init; }

    public required SpaceQuota Quota { get; init; }

    public required TimeProvider Clock { get; init; }

    public required ILogger Log { get; init; }

    /// <summary>Cancelled when the member stops.</summary>
    public required CancellationToken Stopping { get; init; }
}
