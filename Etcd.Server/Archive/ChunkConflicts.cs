using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Archive;

/// <summary>
/// Finds overlapping chunks with different entries. Two clusters have then written to one timeline, and neither may have lived to tag it.
/// </summary>
internal static class ChunkConflicts
{
    /// <summary>Adds the tag of such a conflict to a listing.</summary>
    /// <param name="timeline">The timeline.</param>
    /// <param name="states">
    /// The states that a reader may start from, newest first. The newest may be the other cluster's, so the search begins at the second.
    /// </param>
    /// <param name="target">The archive.</param>
    public static Timeline WithConflict(this Timeline timeline, IEnumerable<FullStateName> states, IArchiveTarget target) =>
        timeline.Conflict is null && FindConflict(timeline, states.Take(2).LastOrDefault().Index, target) is { } from
            ? timeline with { Tags = [.. timeline.Tags, TagNames.Conflict(from)] }
            : timeline;

    /// <summary>The first entry after an index that two chunks disagree on; null if there is none.</summary>
    private static LogIndex? FindConflict(Timeline timeline, LogIndex after, IArchiveTarget target)
    {
        // The fewest chunks that have all entries, also beyond a gap. Each other chunk overlaps these.
        List<LogChunkName> log = [];
        for (LogIndex at = after; timeline.Chunks.FirstOrDefault(chunk => chunk.Last > at) is { First.Value: > 0 } next; at = log[^1].Last)
            log.AddRange(timeline.After(new LogIndex(Math.Max(at.Value, next.First.Value - 1))));

        return (from extra in timeline.Chunks.Where(chunk => chunk.Last > after).Except(log).Except(Originals(timeline, log))
                let entries = timeline.EntriesOf(extra, target)
                from chunk in log.Where(chunk => chunk.First <= extra.Last && extra.First <= chunk.Last)
                from pair in timeline.EntriesOf(chunk, target)
                    .Join(entries, static e => e.Index, static e => e.Index, static (one, other) => (one, other))
                where Differ(pair.one, pair.other)
                select (LogIndex?)pair.one.Index).MinBy(static index => index!.Value.Value);
    }

    // Releases differ in what they redact, so only requests that both have kept are compared.
    private static bool Differ(in Entry one, in Entry other)
    {
        bool areComparable = one.Type == other.Type && !one.Data.IsEmpty && !other.Data.IsEmpty;
        return one.Term != other.Term || (areComparable && !one.Data.Span.SequenceEqual(other.Data.Span));
    }

    /// <summary>
    /// The chunks that were merged into these, which may be thousands. The last original has the merged chunk's name but for the first index,
    /// and each earlier one ends where the next begins.
    /// </summary>
    private static IEnumerable<LogChunkName> Originals(Timeline timeline, List<LogChunkName> log)
    {
        ILookup<ulong, LogChunkName> byEnd = timeline.Chunks.Except(log).ToLookup(static chunk => chunk.Last.Value);
        foreach (LogChunkName merged in log)
        {
            LogChunkName original =
                byEnd[merged.Last.Value].FirstOrDefault(chunk => chunk.First > merged.First && chunk with { First = merged.First } == merged);
            for (; original.First >= merged.First; original = byEnd[original.First.Value - 1].FirstOrDefault())
                yield return original;
        }
    }
}
