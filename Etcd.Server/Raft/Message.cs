using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>The kinds of raft messages, with the values of raftpb.MessageType.</summary>
internal enum MessageType
{
    /// <summary>Local: start an election.</summary>
    Hup = 0,

    /// <summary>Local: a leader's heartbeat is due.</summary>
    Beat = 1,

    /// <summary>Proposals: entries to which the leader assigns term and index.</summary>
    Prop = 2,

    /// <summary>Entries from the leader to a follower.</summary>
    App = 3,

    /// <summary>The response to <see cref="App"/>.</summary>
    AppResp = 4,

    /// <summary>A candidate's request for a vote.</summary>
    Vote = 5,

    /// <summary>The response to <see cref="Vote"/>.</summary>
    VoteResp = 6,

    /// <summary>A snapshot from the leader.</summary>
    Snap = 7,

    /// <summary>The leader's heartbeat.</summary>
    Heartbeat = 8,

    /// <summary>The response to <see cref="Heartbeat"/>.</summary>
    HeartbeatResp = 9,

    /// <summary>Local: a member could not be reached; with <see cref="Message.Reject"/>, it refuses connections.</summary>
    Unreachable = 10,

    /// <summary>Local: whether sending a snapshot succeeded.</summary>
    SnapStatus = 11,

    /// <summary>Local: check whether the leader still has a quorum.</summary>
    CheckQuorum = 12,

    /// <summary>Request to transfer leadership.</summary>
    TransferLeader = 13,

    /// <summary>Request from the leader to start an election now.</summary>
    TimeoutNow = 14,

    /// <summary>Request for an index at which a read is linearizable (raft thesis 6.4).</summary>
    ReadIndex = 15,

    /// <summary>The response to <see cref="ReadIndex"/>.</summary>
    ReadIndexResp = 16,

    /// <summary>Question whether the receiver would vote for the sender (raft thesis 9.6).</summary>
    PreVote = 17,

    /// <summary>The response to <see cref="PreVote"/>.</summary>
    PreVoteResp = 18,

    /// <summary>
    /// Proposals that only the leader of <see cref="Message.LogTerm"/> may append, and that nobody forwards. Not etcd's: it and older
    /// releases drop the message. The node handles it, not raft.
    /// </summary>
    BoundProp = 1000,

    /// <summary>Refuses the retryable write of a <see cref="BoundProp"/> whose request id is in the context. Not etcd's.</summary>
    StaleProp = 1001,

    /// <summary>
    /// A <see cref="BoundProp"/> that is sent again. It has its own type, so that a leader that cannot recognize duplicates drops it. Not etcd's.
    /// </summary>
    ResentProp = 1002,
}

/// <summary>One input of the state machine, from a peer or this member (raftpb.Message). Only the fields that the type needs are set.</summary>
internal readonly record struct Message()
{
    /// <summary>
    /// Announces <see cref="RaftOptions.Extensions"/> in the <see cref="RejectHint"/> of a heartbeat, append or snapshot, where etcd ignores it.
    /// </summary>
    public static LogIndex ExtensionsMark => new(1);

    public required MessageType Type { get; init; }

    /// <summary>The receiver.</summary>
    public MemberId To { get; init; }

    /// <summary>The sender.</summary>
    public MemberId From { get; init; }

    /// <summary>The sender's term; zero for local messages.</summary>
    public Term Term { get; init; }

    /// <summary>
    /// The term of the entry before <see cref="Entries"/>. In a <see cref="MessageType.ReadIndex"/>, where etcd ignores it: the term in which
    /// the follower sent the request.
    /// </summary>
    public Term LogTerm { get; init; }

    /// <summary>
    /// The index of the entry before <see cref="Entries"/>, or the acknowledged index. In a heartbeat, where etcd ignores it: the last entry
    /// that all members have.
    /// </summary>
    public LogIndex Index { get; init; }

    /// <summary>
    /// The entries; in a proposal, without term and index. In a message that a member sends, they do not change while anything uses them.
    /// </summary>
    public ReadOnlyMemory<Entry> Entries { get; init; }

    /// <summary>The sender's commit index.</summary>
    public LogIndex Commit { get; init; }

    /// <summary>Whether the sender refuses the request.</summary>
    public bool Reject { get; init; }

    /// <summary>In a refusal: the index up to which the follower's log may match.</summary>
    public LogIndex RejectHint { get; init; }

    /// <summary>The snapshot of a <see cref="MessageType.Snap"/>; otherwise null.</summary>
    public Snapshot? Snapshot { get; init; }

    /// <summary>
    /// Opaque bytes that the response returns: a read's id or a transfer's mark. For <see cref="MessageType.ReadIndex"/> and its response, raftpb
    /// carries them as the data of an entry instead; the codec converts them.
    /// </summary>
    public ReadOnlyMemory<byte> Context { get; init; }
}
