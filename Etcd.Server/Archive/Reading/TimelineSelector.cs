using System.Globalization;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Finds the timelines that contain a point, using only object names. If several clusters could be meant, it fails rather than
/// guesses.
/// </summary>
/// <param name="point">The point.</param>
/// <param name="horizon">The latest plausible time. Later times came from a wrong clock.</param>
internal sealed class TimelineSelector(ArchivePoint point, long horizon)
{
    private const string OfRunningCluster = " of the running cluster";

    /// <summary>Finds the lineage, and its timelines that have the point, best first.</summary>
    /// <exception cref="IOException">No timeline has the point, or it is not clear which cluster is meant.</exception>
    public (Lineage Lineage, Timeline[] Timelines) Find(IReadOnlyList<Lineage> all)
    {
        if (all.Count == 0)
            throw new IOException("the archive is empty");

        if (point.Timeline is { } name)
        {
            (Lineage? of, Timeline? named) = all.SelectMany(static l => l.Timelines, static (l, t) => (l, t)).FirstOrDefault(p => p.t.Name.ToString() == name);
            return named is null ? throw new IOException($"the archive has no timeline {name}")
                : point.IsEnd || Has(of, named) ? (of, [named])
                : throw PointNotFound([named], " in that timeline");
        }

        Lineage lineage = all.FirstOrDefault(l => l.Id == point.Lineage) is { } own
            ? OwnOrEarlier(own, all)
            : Only([.. all.Where(l => !MayBeCopyOfRunningCluster(l))], all, all.Any(MayBeCopyOfRunningCluster) ? OfRunningCluster : "");
        Timeline[] found = [.. lineage.Timelines.Reverse().Where(t => Has(lineage, t))];
        return found.Length > 0 ? (lineage, found) : throw PointNotFound(lineage.Timelines);
    }

    /// <summary>The states from which the point can be reached, newest first.</summary>
    public IEnumerable<FullStateName> StatesBefore(Lineage lineage, Timeline timeline) =>
        timeline.States.Reverse().Where(s => point.IsAfter(s.Revision, point.Second == 0 ? s.Second : TimeOf(s, lineage)));

    /// <summary>Creates the error for a point that the archive lacks. The message lists what can be restored instead.</summary>
    public IOException PointNotFound(IEnumerable<Timeline> timelines, string scope = "") => new(
        $"the archive does not have {point}{scope}; it has "
        + string.Join(",\n  and ", timelines.Where(static t => t.LastIndex != default).Select(Describe)));

    /// <summary>A cluster's history includes that of a cluster that it replaced, but never that of a copy that ran beside it.</summary>
    private Lineage OwnOrEarlier(Lineage own, IReadOnlyList<Lineage> all) => Spans(own)
        ? own
        : Only([.. all.Where(l => !own.IsFork && Precedes(l, own))], all, all.Count > 1 ? OfRunningCluster : "");

    private Lineage Only(IReadOnlyList<Lineage> among, IReadOnlyList<Lineage> all, string scope)
    {
        if (among.LastOrDefault(Spans) is not { } found)
            throw PointNotFound(all.SelectMany(static l => l.Timelines), scope);

        // An open end is only an assumption. Any cluster that ran later makes the point ambiguous.
        long end = found.LastSecondUpTo(horizon);
        Lineage[] rivals =
        [
            .. all.Where(l => (among.Contains(l) && Spans(l))
                || (l.Id != point.Lineage && MayBeOriginal(l, found))
                || (point.Second > end && Began(l) < point.Second && !Precedes(l, found))),
        ];
        return rivals.Length == 1 ? found : throw new IOException(
            $"{point} is ambiguous: several clusters wrote to this archive, such as a restored copy or one that restarted empty. Choose a timeline:"
            + string.Concat(rivals.Select(l => "\n  " + Describe(l.Timelines.LastOrDefault(t => Has(l, t)) ?? l.Newest))));
    }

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

    private bool Precedes(Lineage earlier, Lineage later) =>
        earlier.Id.Began < later.Id.Began && Began(later) <= horizon && Ended(earlier) <= Began(later);

    /// <summary>A cluster that began while an older one still ran is probably a copy of it.</summary>
    private bool MayBeOriginal(Lineage original, Lineage copy) =>
        (Began(original) <= Began(copy) || Began(original) > horizon) && !Precedes(original, copy);

    private bool MayBeCopyOfRunningCluster(Lineage lineage) =>
        point.Lineage is { } asker && lineage.Id.ClusterId == asker.ClusterId && lineage.Id.Began > asker.Began;

    /// <summary>The time of the lineage's last activity; null if that time came from a wrong clock.</summary>
    private long? Ended(Lineage lineage)
    {
        long latest = lineage.LastSecondUpTo(horizon);
        long last = lineage.Marks.Select(static m => m.Second).LastOrDefault(static second => second != 0, latest);
        return Math.Abs(last - latest) <= ProgressMarkName.SkewSecondsMax ? latest : null;
    }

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
