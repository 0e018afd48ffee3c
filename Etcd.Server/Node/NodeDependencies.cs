using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Auth;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Node;

/// <summary>The dependencies of a <see cref="MemberNode"/>, which takes ownership of them.</summary>
internal sealed record NodeDependencies
{
    /// <summary>The consensus core, recovered.</summary>
    public required IRaft Raft { get; init; }

    /// <summary>The term of the entry at the applied index; zero if none is applied.</summary>
    public Term AppliedTerm { get; init; }

    /// <summary>Makes entries durable.</summary>
    public required ILogStore Log { get; init; }

    /// <summary>Returns false while a restart would not find the member's files. May block.</summary>
    public Func<bool> IsDirectoryInPlace { get; init; } = static () => true;

    /// <summary>Keeps received snapshots.</summary>
    public required ISnapshotStore Snapshots { get; init; }

    /// <summary>Applies committed entries.</summary>
    public required IStateMachine Machine { get; init; }

    /// <summary>Returns the revision that readers see.</summary>
    public Func<long> Revision { get; init; } = static () => 0;

    /// <summary>Exports and installs the whole state.</summary>
    public required IStateSnapshots State { get; init; }

    /// <summary>
    /// Why the state machine lacks the state at the applied index; null if it has it. If set, nothing is applied until the
    /// state is replaced (<see cref="MemberNode.ReplaceStateAsync"/>, or a snapshot from the leader).
    /// </summary>
    public StoreException? Corruption { get; init; }

    /// <summary>The members, as the state machine knows them.</summary>
    public required ClusterState Cluster { get; init; }

    /// <summary>The leases. The leader tracks their expiry.</summary>
    public required LeaseManager Leases { get; init; }

    /// <summary>Users and permissions, for commands that this member proposes itself; null without auth.</summary>
    public AuthStore? Auth { get; init; }

    public required IPeerTransport Peers { get; init; }

    /// <summary>The other members as given to a joining member: used until it has the membership itself.</summary>
    public IReadOnlyList<PeerAddress> KnownPeers { get; init; } = [];

    /// <summary>Runs the continuations of completed requests.</summary>
    public required ICompletionScheduler CompletionScheduler { get; init; }

    public required RequestIds Ids { get; init; }

    /// <summary>Sizes the queues, and counts what they refuse.</summary>
    public required AdmissionControl Admission { get; init; }

    /// <summary>For request timeouts.</summary>
    public required TimeProvider Clock { get; init; }

    /// <summary>The clock that times writes; null for <see cref="Clock"/>.</summary>
    public TimeProvider? WriteClock { get; init; }

    public IMemberEvents Events { get; init; } = IMemberEvents.None;

    public NodeOptions Options { get; init; } = new();
}
