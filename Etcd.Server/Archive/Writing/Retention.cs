using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// The retention policy: finds the archive objects that a cluster no longer needs. An object expires only if it is old both by
/// the wall clock and by the lineage's <see cref="ProgressMarkName.Age"/>. So a wrong clock expires nothing, and a lineage that was
/// replaced is kept for the whole period. Timelines with another cluster ID are never touched.
/// </summary>
internal static class Retention
{
    private const string Unfinished = "an upload was never finished";

    // An upload that is still incomplete after this time has been abandoned.
    private static readonly TimeSpan UploadMax = TimeSpan.FromDays(1);

    /// <summary>Lists the objects to delete, in an order that keeps the archive readable after each deletion.</summary>
    /// <param name="target">The archive.</param>
    /// <param name="lineage">The lineage being written.</param>
    /// <param name="current">The timeline being written.</param>
    /// <param name="period">How far back the archive must reach; zero for no limit.</param>
    /// <param name="now">The wall clock, in Unix time.</param>
    public static IEnumerable<Deletion> Expired(IArchiveTarget target, TimelineName lineage, TimelineName current, TimeSpan period, long now)
    {
        IReadOnlyList<Lineage> all =
            Lineage.Of(Timeline.NamesIn(target).Where(t => t.ClusterId == current.ClusterId).Select(name => Timeline.Read(target, name)));
        if (all.FirstOrDefault(l => l.Id == lineage) is not { } own)
            yield break;

        ProgressMarkName horizon = period == TimeSpan.Zero ? default : MarkBefore(own, period, now);
        ProgressMarkName stale = MarkBefore(own, UploadMax, now);
        // Another lineage may belong to a running cluster, so it is only deleted as a whole.
        foreach (Lineage other in all.Where(l => l.Id != lineage))
        {
            if (Math.Max(other.LastSecondUpTo(long.MaxValue), other.Id.Began.ToUnixTimeSeconds()) >= horizon.Second)
                continue;

            foreach (Timeline timeline in other.Timelines)
                yield return Whole(target, timeline, "its cluster was replaced before the retention period");
        }

        // The oldest point to keep needs the newest state before it, if that state is intact.
        (Timeline? first, FullStateName start) = own.Timelines
            .SelectMany(static t => t.States, static (timeline, state) => (timeline, state))
            .Where(s => s.state.Index <= horizon.Index && s.state.Second <= horizon.Second)
            .Reverse()
            .FirstOrDefault(s => FullStateManifest.FindMissingObject(target, s.timeline.Name, s.state) is null);
        bool isBefore = first is not null;
        foreach (Timeline timeline in own.Timelines)
        {
            isBefore &= timeline.Name != first?.Name && timeline.Name != current;
            if (isBefore && timeline.LastIndex <= horizon.Index)
            {
                yield return Whole(target, timeline, "the timeline was replaced before the retention period");
            }
            else if (!timeline.WasRestorable && timeline.LastIndex <= stale.Index && timeline.Name.Began.ToUnixTimeSeconds() < stale.Second)
            {
                yield return Whole(target, timeline, Unfinished);
            }
            else
            {
                yield return new Deletion(timeline.Name, "these marks are no longer needed", [.. SpareMarks(timeline, horizon)]);
                yield return UnfinishedStates(target, timeline, s => s.Index <= stale.Index && s.Second < stale.Second);
                if (timeline.Name == first?.Name)
                    yield return Before(target, timeline, start.Index, $"revisions before {start.Revision} are older than the retention period");
            }
        }
    }

    /// <summary>Lists a member's unfinished uploads in a timeline. The member must not be writing meanwhile.</summary>
    public static Deletion LeftBy(IArchiveTarget target, Timeline timeline, MemberId member) =>
        !timeline.WasRestorable && timeline.Name.Member == member
            ? Whole(target, timeline, Unfinished)
            : UnfinishedStates(target, timeline, state => state.Member == member);

    /// <summary>The newest mark that is at least a period old by both clocks; the default, which precedes everything, if there is none.</summary>
    private static ProgressMarkName MarkBefore(Lineage lineage, TimeSpan period, long now)
    {
        long seconds = (long)period.TotalSeconds;
        long age = lineage.Age - seconds;
        return lineage.Marks.LastOrDefault(m => m.Age <= age && m.Second != 0 && m.Second <= now - seconds);
    }

    /// <summary>The marks before the horizon, and those inside merged chunks that add little to their neighbors.</summary>
    private static IEnumerable<string> SpareMarks(Timeline timeline, ProgressMarkName horizon)
    {
        HashSet<LogIndex> ends = [.. timeline.Chunks.Select(static p => p.Last), .. timeline.Chunks.Select(static p => new LogIndex(p.First.Value - 1))];
        IReadOnlyList<ProgressMarkName> marks = timeline.Marks;
        return marks.SkipLast(1)
            .Where((mark, i) => mark.Age < horizon.Age
                || (i > 0 && !ends.Contains(mark.Index) && !marks[i - 1].IsFarFrom(mark) && !mark.IsFarFrom(marks[i + 1])))
            .Select(mark => timeline.Name.Marks + mark);
    }

    private static Deletion Whole(IArchiveTarget target, Timeline timeline, string reason) => new(
        timeline.Name,
        reason,
        [
            .. Before(target, timeline, new LogIndex(ulong.MaxValue), reason).Objects,
            .. timeline.Tags.Where(static tag => tag != TimelineName.DescriptionFile).Select(tag => $"{timeline.Name}/{tag}"),
            timeline.Name.Description,
        ]);

    // Delete marks first and the log last: each kind of object implies that the kinds listed after it exist.
    private static Deletion Before(IArchiveTarget target, Timeline timeline, LogIndex index, string reason) => new(
        timeline.Name,
        reason,
        [
            .. timeline.Marks.Where(m => m.Index < index).Select(m => timeline.Name.Marks + m),
            .. timeline.States.Where(s => s.Index < index).Select(s => FullStateManifest.NameOf(timeline.Name, s)),
            .. PartsOf(target, timeline.Name, s => s.Index < index),
            .. timeline.Chunks.Where(p => p.Last < index).Select(p => timeline.Name.Log + p),
        ]);

    // Keep the parts before the first complete state. They may be a state that has only lost its manifest, and can be restored
    // by hand.
    private static Deletion UnfinishedStates(IArchiveTarget target, Timeline timeline, Func<FullStateName, bool> isLeft) => new(
        timeline.Name,
        Unfinished,
        [.. PartsOf(target, timeline.Name, s => timeline.States is [var first, ..] && s.Index >= first.Index && !timeline.States.Contains(s) && isLeft(s))]);

    private static IEnumerable<string> PartsOf(IArchiveTarget target, TimelineName timeline, Func<FullStateName, bool> isWanted) =>
        target.List(timeline.States)
            .Where(folder => folder.EndsWith('/') && FullStateName.TryParse(folder[..^1] + FullStateName.Extension, out FullStateName state) && isWanted(state))
            .SelectMany(folder => target.List(timeline.States + folder).Reverse().Select(part => timeline.States + folder + part));
}

/// <summary>Objects of a timeline to delete, in order, and why.</summary>
internal sealed record Deletion(TimelineName Timeline, string Reason, IReadOnlyList<string> Objects);
