using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <content>Notices what Raft assumes to be impossible: that a log has gone back to an older state (docs/internals/raft.md, A rolled-back volume).</content>
internal sealed partial class RaftNode
{
    // The peer with the longer log may die, or be unable to win.
    private const int CampaignsYieldedMax = 10;

    private int _campaignsYielded;

    /// <summary>Whether a message of the current leader or a later one is possible with this log.</summary>
    /// <exception cref="WrongHistoryException">It is not, and <see cref="RaftOptions.Terms"/> is set.</exception>
    private bool FitsHistory(in Message message)
    {
        _campaignsYielded = 0;
        (LogIndex index, Term term) = message.Type switch
        {
            MessageType.Heartbeat => (message.Commit, message.LogTerm),
            MessageType.App => LastCommittedOf(message),
            _ => default,
        };
        Term own = _log.TermOrZero(index);
        bool differs = term != default && (own != default ? own != term : term > _log.TermOrZero(_log.Committed));

        // A leader has all committed entries. The commit index of its heartbeats never exceeds what this member has acknowledged.
        HistoryFault? fault = index <= _log.Committed ? (differs ? HistoryFault.Diverged : null)
            : message.Type == MessageType.Heartbeat && (index > _log.Last || differs) ? HistoryFault.RolledBack
            : null;

        // A change that is not applied yet may remove the sender, as after a forced start.
        if (fault is null || _options.Terms is null || _log.HasUnappliedConfChange())
            return fault is null;

        throw new WrongHistoryException(fault.Value, fault == HistoryFault.Diverged
            ? $"member {Id} has committed another entry at index {index} than the leader {message.From} has"
            : $"member {Id} has acknowledged entry {index} to the leader {message.From}, but no longer has it");
    }

    private (LogIndex Index, Term Term) LastCommittedOf(in Message append)
    {
        ulong overlap = append.Index < _log.Committed ? Math.Min(_log.Committed.Value - append.Index.Value, (ulong)append.Entries.Length) : 0;
        return (append.Index + overlap, overlap == 0 ? append.LogTerm : append.Entries.Span[(int)overlap - 1].Term);
    }

    /// <summary>
    /// Whether to leave an election to a peer that has committed more than this log holds. Normally this member could not win then. If a
    /// majority was rolled back it could, and would lose what only that peer still has.
    /// </summary>
    private bool YieldsCampaign()
    {
        for (int i = 0; _options.Terms is { } terms && i < _members.Count; i++)
        {
            if (terms.CommittedAt(_members[i].Id) > _log.Last)
                return _campaignsYielded++ < CampaignsYieldedMax;
        }

        return false;
    }
}
