using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;

namespace Etcd.Server.DataDirectory;

/// <summary>
/// Turns a member's log into that of a cluster with only this member (--force-new-cluster), for when the others are lost for good and there
/// is no quorum. Treats all entries in the log as committed, then appends the removal of all other members, including learners, as if it had
/// been agreed on.
/// <para>etcd drops entries after the last one applied to its database. Here only the log is durable, and its commit index is from the
/// previous write (nothing waits for it), so dropping the entries after it would lose acknowledged writes. Unacknowledged writes may appear,
/// as after any lost response.</para>
/// </summary>
/// <param name="Unconfirmed">Number of entries that the log did not mark as committed.</param>
/// <param name="Removed">The removed members.</param>
internal sealed record ForcedNewCluster(int Unconfirmed, IReadOnlyList<MemberId> Removed)
{
    /// <summary>Rewrites the end of the log; durable on return. After a crash, run it again.</summary>
    /// <param name="log">The log, open for appending.</param>
    /// <param name="self">The remaining member.</param>
    /// <param name="found">The contents of the log and of the snapshot before it.</param>
    /// <param name="peerUrls">The member's peer URLs from now on; null to keep them.</param>
    /// <returns>The new contents, and what was changed.</returns>
    /// <exception cref="NotSupportedException">The member does not belong to a cluster.</exception>
    public static (RecoveredLog Log, ForcedNewCluster What) Rewrite(WriteAheadLog log, MemberId self, RecoveredLog found, IReadOnlyList<string>? peerUrls = null)
    {
        LogIndex confirmed = found.HardState.Commit > found.Applied ? found.HardState.Commit : found.Applied;
        // Stop before an uncommitted removal of this member.
        Entry[] kept = [.. found.Entries.TakeWhile(e => e.Index <= confirmed || !Removes(e, self))];
        LogIndex last = kept.Length > 0 ? kept[^1].Index : confirmed;
        Dictionary<MemberId, bool> learners = MembersIn(found.Snapshot?.Configuration ?? ConfState.Empty, kept);
        if (!learners.TryGetValue(self, out bool isLearner))
        {
            throw new NotSupportedException(
                $"cannot force a new cluster: member {self} was removed from its cluster or has never received data from it");
        }

        var changes = new List<ConfChangeCommand>();
        if (isLearner)
        {
            // Promote this member first, because there must always be a voter.
            changes.Add(ConfChangeCommand.Promote(new Membership.Member(self, [], IsLearner: true, Name: "", ClientUrls: [])));
        }

        MemberId[] others = [.. learners.Keys.Where(id => id != self).OrderBy(id => id.Value)];
        changes.AddRange(others.Select(ConfChangeCommand.Remove));
        if (peerUrls is not null)
            changes.Add(ConfChangeCommand.Update(new Membership.Member(self, peerUrls, IsLearner: false, Name: "", ClientUrls: [])));

        // A write may have torn between a term's first entries and its hard state.
        Term term = new Term(Math.Max(found.HardState.Term.Value, kept.LastOrDefault().Term.Value)).EpochsLater(1);
        Entry[] added = [.. changes.Select((change, i) => new Entry(
            term, new LogIndex(last.Value + 1 + (ulong)i), EntryType.ConfChange, change.Encode()))];
        var state = new HardState(term, MemberId.None, new LogIndex(last.Value + (ulong)added.Length));
        // The term comes first. After a crash, a start without the flag must not lead in an earlier term than its log has.
        log.Append(state with { Commit = confirmed }, []);
        log.Sync();
        log.Append(state, added);
        log.Sync();
        return (
            found with { HardState = state, Entries = [.. kept, .. added] },
            new ForcedNewCluster(kept.Count(e => e.Index > confirmed), others));
    }

    private static bool Removes(in Entry entry, MemberId member) =>
        entry.Type == EntryType.ConfChange
        && ConfChangeCommand.Decode(entry.Data.Span) is { Kind: ConfChangeKind.Remove } change && change.Id == member;

    /// <summary>The members at the end of the log, and whether each is a learner. May include refused ones; their removal is refused too.</summary>
    private static Dictionary<MemberId, bool> MembersIn(ConfState configuration, IEnumerable<Entry> entries)
    {
        var learners = new Dictionary<MemberId, bool>();
        foreach (MemberId voter in configuration.Voters)
            learners[voter] = false;

        foreach (MemberId learner in configuration.Learners)
            learners[learner] = true;

        foreach (Entry entry in entries.Where(e => e.Type == EntryType.ConfChange))
        {
            var change = ConfChangeCommand.Decode(entry.Data.Span);
            switch (change.Kind)
            {
                case ConfChangeKind.AddVoter:
                    learners[change.Id] = false;
                    break;
                case ConfChangeKind.AddLearner:
                    learners[change.Id] = true;
                    break;
                case ConfChangeKind.Remove:
                    learners.Remove(change.Id);
                    break;
                default:
                    // An update of URLs does not add a member.
                    break;
            }
        }

        return learners;
    }
}
