using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>Settings of a raft node. The defaults are etcd's.</summary>
internal sealed record RaftOptions
{
    /// <summary>This member's id.</summary>
    public required MemberId Id { get; init; }

    /// <summary>Ticks without a leader until an election starts; the actual timeout is random in [n, 2n) (raft thesis 3.4).</summary>
    public int ElectionTicks { get; init; } = 10;

    /// <summary>Ticks between a leader's heartbeats.</summary>
    public int HeartbeatTicks { get; init; } = 1;

    /// <summary>Whether to ask if an election could be won before starting a term (raft thesis 9.6).</summary>
    public bool PreVote { get; init; } = true;

    /// <summary>
    /// Whether a leader steps down after an election timeout without contact to a quorum, and members refuse to vote within an election
    /// timeout after hearing from a leader (raft thesis 6.2 and 4.2.3).
    /// </summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>
    /// Whether this member has the failover extensions (docs/internals/failover.md), and announces them as leader. Without them it behaves
    /// like etcd.
    /// </summary>
    public bool Extensions { get; init; }

    /// <summary>The most bytes of entries in one append message (etcd: 1 MiB). A single larger entry is still sent.</summary>
    public int MessageBytesMax { get; init; } = 1024 * 1024;

    /// <summary>The most append messages in flight to one follower (etcd: 4096/8).</summary>
    public int InflightMessagesMax { get; init; } = 512;

    /// <summary>The most bytes of entries in flight to one follower; 0 for no bound, as in etcd.</summary>
    public long InflightBytesMax { get; init; } = Limits.PeerInflightBytesMax;

    /// <summary>The most bytes of uncommitted entries; a leader drops proposals beyond that (etcd: 1 GiB).</summary>
    public long UncommittedBytesMax { get; init; } = Limits.UncommittedBytesMax;

    /// <summary>
    /// The most memory for entries that are committed but not applied. Beyond it, a follower ignores new entries as if they were lost, and a
    /// leader drops proposals, until some are applied. Zero for no bound.
    /// </summary>
    public long UnappliedBytesMax { get; init; } = Limits.UnappliedBytesMax;

    /// <summary>
    /// Number of applied entries to keep in memory for slow followers; one that is further behind gets a snapshot
    /// (--snapshot-catchup-entries). A sole voter keeps none.
    /// </summary>
    public int CatchUpEntries { get; init; } = 5000;

    /// <summary>
    /// The most memory for applied entries: <see cref="CatchUpEntries"/>, and those that a follower needs after its snapshot.
    /// </summary>
    public long CatchUpBytesMax { get; init; } = Limits.CatchUpBytesMax;

    /// <summary>
    /// Returns a random number in [0, n). The owner provides it, so that a test can repeat a run. It must differ between members, or
    /// votes would split forever.
    /// </summary>
    public required Func<int, int> Random { get; init; }

    /// <summary>Gets the committed entries. If it is null, a message that proves this log wrong is only ignored.</summary>
    public ICommittedTerms? Terms { get; init; }
}

/// <summary>State recovered from disk.</summary>
/// <param name="HardState">The saved hard state; default for a new log.</param>
/// <param name="Snapshot">The last snapshot; null if the log is complete from its beginning.</param>
/// <param name="Entries">The durable entries after the snapshot, in order.</param>
/// <param name="Applied">The index that the state machine already contains; at least the snapshot's.</param>
/// <param name="Configuration">The configuration as of <paramref name="Applied"/>.</param>
internal sealed record RecoveredLog(
    HardState HardState, Snapshot? Snapshot, IReadOnlyList<Entry> Entries, LogIndex Applied, ConfState Configuration);

/// <summary>How a leader replicates to one follower (raft's progress states).</summary>
internal enum ProgressState
{
    /// <summary>Sends one append at a time, until it is known where the logs agree.</summary>
    Probe,

    /// <summary>Sends appends without waiting for responses.</summary>
    Replicate,

    /// <summary>Sends no appends until a snapshot has arrived or failed.</summary>
    Snapshot,
}

/// <summary>What a leader knows about one member's log.</summary>
/// <param name="Member">The member, which may be the leader itself.</param>
/// <param name="IsLearner">Whether the member is a learner.</param>
/// <param name="Match">The highest index known to be durable on the member.</param>
/// <param name="Next">The next index to send.</param>
/// <param name="State">How the leader replicates to the member.</param>
/// <param name="RecentActive">Whether the leader has heard from the member since the last quorum check.</param>
internal readonly record struct MemberProgress(
    MemberId Member, bool IsLearner, LogIndex Match, LogIndex Next, ProgressState State, bool RecentActive);
