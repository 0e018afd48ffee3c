using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>Checks of messages that need no log.</summary>
internal static class MessageRules
{
    // Far above every real term and index, yet small enough to add to without overflow.
    private const ulong NumberMax = long.MaxValue;

    /// <summary>Whether only the member itself may send messages of this type. Drop those that arrive over the network.</summary>
    public static bool IsLocal(this MessageType type) =>
        type is MessageType.Hup or MessageType.Beat or MessageType.Unreachable or MessageType.SnapStatus or MessageType.CheckQuorum;

    /// <summary>Whether messages of this type have no term: local ones, and those that are forwarded to the leader.</summary>
    internal static bool HasNoTerm(this MessageType type) => type.IsLocal() || type is MessageType.Prop or MessageType.ReadIndex;

    /// <summary>Whether only the leader of the message's term sends this type.</summary>
    internal static bool IsFromLeader(this MessageType type) =>
        type is MessageType.App or MessageType.Heartbeat or MessageType.Snap;

    /// <summary>Whether the type is a response to a message from this member.</summary>
    internal static bool IsResponse(this MessageType type) =>
        type is MessageType.AppResp or MessageType.HeartbeatResp or MessageType.VoteResp or MessageType.PreVoteResp;

    /// <summary>
    /// Whether no correct member would send this message. Such messages are dropped before any of their fields is used (etcd #21518: a
    /// crafted message must not stop a member).
    /// </summary>
    internal static bool IsImplausible(in Message message, MemberId me, Term now)
    {
        if (message.Type > MessageType.PreVoteResp || message.Type < MessageType.Hup
            || message.Term.Value > now.Value + Limits.TermJumpMax || message.LogTerm.Value > NumberMax || message.Index.Value > NumberMax
            || message.Commit.Value > NumberMax || message.RejectHint.Value > NumberMax)
        {
            return true;
        }

        if (message.Type.HasNoTerm())
            return message.Type == MessageType.Prop && message.Entries.IsEmpty;

        if (message.Type == MessageType.TransferLeader)
            return message.From.IsNone;

        bool ownVote = message.Type is MessageType.VoteResp or MessageType.PreVoteResp;
        return message.Term == default || message.From.IsNone || (message.From == me && !ownVote)
            || (message.Type == MessageType.App && !AreFromOneLog(message))
            || (message.Type == MessageType.Snap && !IsWhole(message));
    }

    private static bool AreFromOneLog(in Message message)
    {
        if ((message.Index == default) != (message.LogTerm == default))
            return false;

        LogIndex index = message.Index;
        Term term = message.LogTerm;
        foreach (ref readonly Entry entry in message.Entries.Span)
        {
            if (entry.Index != index.Next || entry.Term < term || entry.Term == default || entry.Type > EntryType.ConfChangeV2)
                return false;

            index = entry.Index;
            term = entry.Term;
        }

        return !(term > message.Term) && index.Value <= NumberMax;
    }

    private static bool IsWhole(in Message message) =>
        message.Snapshot is { } snapshot
        && snapshot.Index > default(LogIndex) && snapshot.Index.Value <= NumberMax
        && snapshot.Term > default(Term) && !(snapshot.Term > message.Term)
        && snapshot.Configuration.Voters.Count > 0
        && AreDistinct(snapshot.Configuration);

    private static bool AreDistinct(ConfState configuration)
    {
        var seen = new HashSet<MemberId> { MemberId.None };
        return configuration.Voters.All(seen.Add) && configuration.Learners.All(seen.Add);
    }
}
