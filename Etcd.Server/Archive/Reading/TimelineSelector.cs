using System.Globalization;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Finds the timelines that contain a point, using only object names. If several histories could be meant, it lists them and
/// fails.
/// </summary>
/// <param name="point">The point.</param>
/// <param name="horizon">The latest plausible time. Later times came from a wrong clock.</param>
internal sealed class TimelineSelector(ArchivePoint point, long horizon)
{
    /// <summary>Finds the lineage, and its timelines that have the point, best first.</summary>
    /// <exception cref="IOException">No timeline has the point, or it is not clear which history is meant.</exception>
    public (Lineage Lineage, Timeline[] Timelines) Find(IReadOnlyList<Lineage> all)
    {
        if (!all.Any(static l => l.WasRestorable))
            throw new IOException("the archive is empty");

        if (point.Timeline is { } name)
        {
            (Lineage? of, Timeline? named) = all.SelectMany(static l => l.Timelines, static (l, t) => (l, t))
                .FirstOrDefault(p => p.t.Name.ToString() == name);
            return named is null ? throw new IOException($"the archive has no timeline {name}")
                : point.IsEnd || Has(of, named) ? (of, [named])
                : throw PointNotFound([named], " in that timeline");
        }

        Lineage lineage = Choose(all);
        Timeline[] found = [.. lineage.Timelines.Reverse().Where(t => Has(lineage, t))];
        if (found.Length == 0)
            throw PointNotFound(lineage.Timelines);

        bool isInOlderEnd = found.Skip(1).IntersectBy(lineage.Ends.Select(static t => t.Name), static t => t.Name).Any();
        return isInOlderEnd ? throw Ambiguous(found.Select(t => (lineage, t))) : (lineage, found);
    }

    /// <summary>The states from which the point can be reached, newest first.</summary>
    public IEnumerable<FullStateName> StatesBefore(Lineage lineage, Timeline timeline) =>
        timeline.States.Reverse().Where(s => point.IsAfter(s.Revision, point.Second == 0 ? s.Second : TimeOf(s, lineage)));

    /// <summary>Creates the error for a point that the archive lacks. The message lists what can be restored instead.</summary>
    public IOException PointNotFound(IEnumerable<Timeline> timelines, string scope = "") => new(
        $"the archive does not have {point}{scope}; it has "
        + string.Join(",\n  and ", timelines.Where(static t => t.LastIndex != default).Select(Describe)));

    /// <summary>A history includes those that it has forked from, unless they have gone on. Any other must be named.</summary>
    private Lineage Choose(IReadOnlyList<Lineage> all)
    {
        (Lineage Lineage, Timeline)[] ends = Branches.OpenEnds(all);
        Lineage? own = all.FirstOrDefault(l => l.Id == point.Lineage && l.WasRestorable);
        Lineage head = own ?? (ends is [var only] ? only.Lineage : throw Ambiguous(ends));
        string scope = all.Count == 1 ? "" : own is null ? " in its current history" : " of the running cluster";
        return Branches.Ancestry(head, all).FirstOrDefault(l => Spans(l) && (l.Id == head.Id || ends.All(end => end.Lineage.Id != l.Id)))
            ?? throw PointNotFound(all.SelectMany(static l => l.Timelines), scope);
    }

    private IOException Ambiguous(IEnumerable<(Lineage Lineage, Timeline Timeline)> choices) => new(
        $"{point} is ambiguous: the archive has several histories, and each may have writes that the others lack. Choose a timeline:"
        + string.Concat(choices.Select(c => $"\n  {Describe(c.Timeline)}{Branches.DescribeFork(c.Lineage)}")));

    /// <summary>A time by which a state certainly existed. A slow clock makes it look older, which the marks around it reveal.</summary>
    private long TimeOf(FullStateName state, Lineage lineage)
    {
        long time = state.Second;
        long latest = 0;
        bool isSlow = false;
        foreach (ProgressMarkName mark in lineage.Marks.Where(m => m.Second != 0 && m.Second <= horizon))
        {
            if (mark.Index < state.Index)
            {
                latest = Math.Max(latest, mark.Second);
                (time, isSlow) = (Math.Max(time, latest), Math.Min(mark.Second, state.Second) < latest - ProgressMarkName.SkewSecondsMax);
            }
            else if (mark.Second < time - ProgressMarkName.SkewSecondsMax)
            {
                isSlow = true;
            }
            else
            {
                return isSlow ? Math.Max(time, mark.Second) : time;
            }
        }

        return isSlow ? long.MaxValue : time;
    }

    private static long Began(Lineage lineage) => lineage.Id.Began.ToUnixTimeSeconds();

    /// <summary>Whether the point lies within a lineage, even if in a gap.</summary>
    private bool Spans(Lineage lineage) => point.IsEnd || lineage.Timelines.Any(t => Has(lineage, t)) || (point.Revision != 0
        ? point.Revision <= lineage.Newest.LastRevision && lineage.Timelines.Any(t => FirstRevision(t) <= point.Revision)
        : Began(lineage) < point.Second && point.Second <= lineage.LastSecondUpTo(horizon));

    /// <summary>Whether a timeline's last state counts as valid at any later time, because no mark says how long it was.</summary>
    public static bool IsOpenEnded(Lineage lineage, Timeline timeline) => timeline.IsUnmarked && timeline.Name == lineage.Newest.Name;

    private static long FirstRevision(Timeline timeline) =>
        timeline.States.Select(static s => s.Revision).Concat(timeline.Chunks.Select(static p => p.Revision)).DefaultIfEmpty(long.MaxValue).Min();

    private bool Has(Lineage lineage, Timeline timeline)
    {
        if (point.IsEnd)
            return timeline.States.Count > 0 && timeline.LastIndex == lineage.Newest.LastIndex;

        if (!StatesBefore(lineage, timeline).Any())
            return false;

        if (point.Second != 0)
            return point.Second <= timeline.LastSecondUpTo(horizon) || IsOpenEnded(lineage, timeline);

        // Object names may understate the last revision before a live restore, so only a replay can tell.
        return point.Revision <= timeline.LastRevision
            || lineage.Timelines.SkipWhile(t => t.Name != timeline.Name).Skip(1).Take(1).Any(next => point.Revision < FirstRevision(next));
    }

    private string Describe(Timeline timeline) => timeline.States is [var first, ..]
        ? string.Create(
            CultureInfo.InvariantCulture,
            $"revisions {first.Revision} to {timeline.LastRevision}, of {ArchivePoint.TimeText(first.Second)} to "
            + $"{ArchivePoint.TimeText(Math.Max(first.Second, timeline.LastSecondUpTo(horizon)))} (--timeline {timeline.Name})")
        : $"a log without a full state in timeline {timeline.Name}";
}
