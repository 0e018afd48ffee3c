using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Archive;

/// <summary>
/// Reads individual entries of a timeline, to compare it with a member's history. Each lookup reads a whole chunk.
/// </summary>
internal static class TimelineEntries
{
    /// <summary>The entries of a chunk, up to any corruption; empty if the chunk has been deleted.</summary>
    public static List<Entry> EntriesOf(this Timeline timeline, LogChunkName piece, IArchiveTarget target) =>
        target.Read(timeline.Name.Log + piece) is { } content ? LogChunkCodec.Decode(piece, content).Entries : [];

    /// <summary>Reads the entry at an index; null if the timeline's log lacks it.</summary>
    public static Entry? EntryAt(this Timeline timeline, LogIndex index, IArchiveTarget target) => timeline.Chunks
        .Where(piece => piece.First <= index && index <= piece.Last)
        .SelectMany(piece => timeline.EntriesOf(piece, target))
        .Where(entry => entry.Index == index)
        .Select(static entry => (Entry?)entry)
        .FirstOrDefault();

    /// <summary>Whether a member's committed terms prove that its log differs from the timeline's log up to an index.</summary>
    public static bool Contradicts(this Timeline timeline, IReadOnlyList<TermSpan> terms, LogIndex index, IArchiveTarget target)
    {
        if (timeline.EntryAt(index, target) is not { } entry || terms.LastOrDefault(span => span.First < index) is not { First.Value: > 0 } shared)
            return false;

        if (Differs(entry))
            return true;

        if (timeline.EntryAt(shared.First.Next, target) is not { } second)
            return false;

        // Both histories may have continued with the same term, at the same index. A redacted entry has no fingerprint.
        bool haveFingerprints = second is { Type: EntryType.Normal, Data.IsEmpty: false } && shared.Fingerprint != 0;
        return Differs(second) || (haveFingerprints && shared.Fingerprint != TermSpan.FingerprintOf(second));

        bool Differs(Entry archived) =>
            terms.Any(span => span.Contradicts(new TermSpan(archived.Term, archived.Index, archived.Index, Fingerprint: 0)));
    }

    /// <summary>
    /// Whether a member's log equals the timeline's log up to an index; null if either lacks an entry that the comparison needs. A
    /// term that both began at the same entry counts as shared unless its fingerprints differ.
    /// </summary>
    public static bool? Shares(this Timeline timeline, IReadOnlyList<TermSpan> terms, LogIndex index, IArchiveTarget target)
    {
        if (timeline.Contradicts(terms, index, target))
            return false;

        TermSpan span = terms.LastOrDefault(s => s.First <= index && index <= s.Last);
        if (span == default || timeline.EntryAt(index, target) is not { } entry)
            return null;

        if (entry.Term != span.Term)
            return false;

        LogIndex first = timeline.Chunks[0].First;
        bool hasComparedFingerprints =
            index > span.First && span.Fingerprint != 0
                && timeline.EntryAt(span.First.Next, target) is { Type: EntryType.Normal, Data.IsEmpty: false };
        if (index == first || hasComparedFingerprints)
            return true;

        // Two histories can reach the same term, so compare its first entry, and then the one before that.
        return timeline.Shares(terms, new LogIndex(Math.Max(first.Value, Math.Min(span.First.Value, index.Value - 1))), target);
    }
}
