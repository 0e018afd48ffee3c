using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <content>
/// Detects what Raft assumes to be impossible: a log that has gone back to an older state (docs/internals/raft.md, A
/// rolled-back volume).
/// </content>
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
            MessageType.App => EntryToCompare(message),
            _ => default,
        };
        Term own = _log.TermOrZero(index);
        bool differs = term != default && (own != default ? own != term : term > _log.TermOrZero(_log.Committed));

        // A leader has all committed entries. The commit index of its heartbeats never exceeds what this member has acknowledged.
        HistoryFault? fault = index <= _log.Committed ? (differs ? HistoryFault.Diverged : null)
            : message.Type == MessageType.Heartbeat && (index > _log.Last || differs) ? HistoryFault.RolledBack
            : null;

        if (fault is null && FindTermWithTwoLeaders(message.From) is { } twin)
            (fault, index) = (HistoryFault.Diverged, twin.First);

        // A change that is not applied yet may remove the sender, as after a forced start.
        if (fault is null || _options.Terms is null || _log.HasUnappliedConfChange())
            return fault is null;

        throw new WrongHistoryException(fault.Value, fault == HistoryFault.Diverged
            ? $"member {Id} has another history at index {index} than the leader {message.From} has"
            : $"member {Id} has acknowledged entry {index} to the leader {message.From}, but no longer has it");
    }

    /// <summary>
    /// Finds a term that has had two leaders. Rolled-back members may elect a second leader for a term; Raft would mistake its
    /// entries for the first leader's, and commit them. Terms whose first two entries are committed here were already compared when
    /// the leader connected.
    /// </summary>
    private TermSpan? FindTermWithTwoLeaders(MemberId leader)
    {
        if (_options.Terms is null || _log.Last == _log.Committed || (_log.Committed.Value > 0 && _log.Matches(new(_log.Committed.Value - 1), _log.LastTerm)))
            return null;

        TermSpan before = default;
        foreach (TermSpan span in _options.Terms.CommittedAt(leader))
        {
            if (span.Last > _log.Committed && _log.FindConflict(_log.Last, span.Term) is var (end, term) && term == span.Term && end >= span.First)
            {
                bool hasSecond = span.Fingerprint != 0 && end > span.First && span.First >= _log.Committed;
                if (Differs(before.Last, before.Term) || Differs(span.First, term)
                    || (hasSecond && TermSpan.FingerprintOf(_log.Slice(span.First.Next, 0, out _, out _).Span[0]) != span.Fingerprint))
                {
                    return span;
                }
            }

            before = span;
        }

        return null;

        bool Differs(LogIndex index, Term term) => index > _log.Committed && !_log.Matches(index, term);
    }

    /// <summary>
    /// The first entry of an append that contradicts a committed entry, or else its last entry that is committed here. If a term
    /// has had two leaders, a matching entry does not prove that the earlier ones match.
    /// </summary>
    private (LogIndex Index, Term Term) EntryToCompare(in Message append)
    {
        (LogIndex index, Term term) = (append.Index, append.LogTerm);
        foreach (ref readonly Entry entry in append.Entries.Span)
        {
            if (entry.Index > _log.Committed || (_log.TermOrZero(index) is var own && own != default && own != term))
                break;

            (index, term) = (entry.Index, entry.Term);
        }

        return (index, term);
    }

    /// <summary>
    /// Whether to leave an election to a peer that has committed more than this log holds. Normally this member could not win then. If a
    /// majority was rolled back it could, and would lose what only that peer still has.
    /// </summary>
    private bool YieldsCampaign()
    {
        for (int i = 0; _options.Terms is { } terms && i < _progressTracker.Count; i++)
        {
            if (terms.CommittedAt(_progressTracker[i].Id) is [.., var newest] && newest.Last > _log.Last)
                return _campaignsYielded++ < CampaignsYieldedMax;
        }

        return false;
    }
}
