using Etcd.Server.Archive;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>The point at which a member's history and the archive's diverge. Both fields are zero if it is unknown.</summary>
/// <param name="Index">The last entry that both are known to have.</param>
/// <param name="Revision">A revision that both have. They may share a few more.</param>
internal sealed record ArchiveFork(ulong Index = 0, long Revision = 0)
{
    /// <summary>Compares a member's history with the end of a lineage; null if one is a prefix of the other.</summary>
    /// <param name="member">The member.</param>
    /// <param name="isOfLineage">Whether it, or a peer with the same history, remembers the lineage.</param>
    /// <param name="end">The archive's end.</param>
    /// <param name="target">The archive.</param>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    public static ArchiveFork? Find(MemberReport member, bool isOfLineage, ArchiveEnd end, IArchiveTarget target)
    {
        (Timeline timeline, List<TermSpan> terms) = (end.Timeline, [.. member.Spans().Where(span => span.Term.Epoch == member.Epoch())]);
        if (!isOfLineage || member.Epoch() < end.Term.Epoch)
            return new();

        ulong differs = Math.Min(timeline.LastIndex.Value, terms.LastOrDefault().Last.Value);
        bool? isPrefix = timeline.Shares(terms, new LogIndex(differs), target);

        // A later term does not prove that a log has all committed entries, because its leader's majority may have been rolled back.
        if (isPrefix != false && differs < timeline.LastIndex.Value && member.Term > end.Term.Value)
            return isPrefix == true ? After(new LogIndex(differs), timeline, target) : new();

        // A member that only lags may have no entry left in common with the archive. One that was rolled back needs proof.
        if (isPrefix != false)
            return isPrefix is null && member.IsBehindArchive ? new() : null;

        ulong shared = timeline.Chunks[0].First.Value - 1;
        while (differs - shared > 1)
        {
            ulong middle = shared + ((differs - shared) / 2);
            (shared, differs) = timeline.Shares(member.Spans(), new LogIndex(middle), target) == true ? (middle, differs) : (shared, middle);
        }

        return shared < timeline.Chunks[0].First.Value ? new() : After(new LogIndex(shared), timeline, target);
    }

    /// <summary>
    /// Whether the member may have writes that the archive lacks. Only its log can rule that out: a clock can be set back, and a change
    /// of users raises no revision.
    /// </summary>
    public bool IsBefore(MemberReport member) => (member.LastChange ?? member.Index) > Index;

    private static ArchiveFork After(LogIndex shared, Timeline timeline, IArchiveTarget target)
    {
        LogChunkName before = timeline.Chunks.Where(p => p.Last <= shared).DefaultIfEmpty().MaxBy(static p => p.Last.Value);
        LogChunkName piece = timeline.Chunks.FirstOrDefault(p => p.Last > shared, timeline.Chunks[^1]);
        List<Entry> entries = timeline.EntriesOf(piece, target);
        bool isWhole = entries is [.., var last] && last.Index == piece.Last && piece.First <= shared.Next;
        return new(shared.Value, Math.Max(before.Revision, isWhole ? piece.Revision - entries.Count(e => e.Index > shared && e.MayWrite()) : 0));
    }
}
