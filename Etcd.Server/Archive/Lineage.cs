namespace Etcd.Server.Archive;

/// <summary>
/// The timelines of one raft log. A cluster's id cannot tell them apart from others: a restored copy, and a cluster that restarts empty, get
/// the same id from the same flags.
/// </summary>
/// <param name="Id">The name of its first timeline, which may have expired.</param>
/// <param name="Timelines">Its timelines in the order of the log, including those without a state.</param>
internal sealed record Lineage(TimelineName Id, IReadOnlyList<Timeline> Timelines)
{
    /// <summary>The timeline that reaches furthest.</summary>
    public Timeline Newest => Timelines[^1];

    /// <summary>The newest timeline, not counting attempts that never got a state. Requires <see cref="WasRestorable"/>.</summary>
    public Timeline Current => Timelines.Last(static t => t.WasRestorable);

    /// <summary>The marks of all its timelines.</summary>
    public IEnumerable<MarkName> Marks => Timelines.SelectMany(static t => t.Marks);

    /// <summary>Its <see cref="MarkName.Age"/>.</summary>
    public long Age => Marks.Select(static m => m.Age).DefaultIfEmpty().Max();

    /// <summary>Whether it is, or once was, a backup.</summary>
    public bool WasRestorable => Timelines.Any(static t => t.WasRestorable);

    /// <inheritdoc cref="TagNames.Fork"/>
    public bool IsFork => Timelines.Any(static t => t.Tags.Contains(TagNames.Fork));

    /// <summary>The latest time in its names that is not after a limit.</summary>
    public long LastSecondUpTo(long limit) => Timelines.Max(t => t.LastSecondUpTo(limit));

    /// <summary>Whether it begins behind another's end. A new member that leads after a gap in the archive cannot tell its lineage, and begins one.</summary>
    public bool Follows(Lineage earlier) => !IsFork && Follows(Timelines[0], earlier.Current);

    /// <summary>Groups timelines into lineages, oldest first.</summary>
    public static IReadOnlyList<Lineage> Of(IEnumerable<Timeline> timelines)
    {
        var known = new List<(Timeline Timeline, TimelineName Id)>();
        foreach (Timeline timeline in timelines.OrderBy(static t => t.Name.Began))
        {
            TimelineName? id = TagNames.LineageIn(timeline.Tags);
            if (id is null && known.Where(k => Follows(timeline, k.Timeline)).Select(static k => k.Id).Distinct().ToArray() is [var only])
                id = only;

            known.Add((timeline, id ?? timeline.Name));
        }

        return
        [
            .. known.GroupBy(static k => k.Id, static k => k.Timeline).Select(static all => new Lineage(
                all.Key, [.. all.OrderBy(static t => (t.LastIndex.Value, t.LastRevision, t.States.Count > 0 ? t.States[0].Index.Value : 0))])),
        ];
    }

    /// <summary>
    /// Older versions do not name the lineage. Within one, the log index and the revision only grow, whereas a restored or empty cluster
    /// counts its log from the start.
    /// </summary>
    private static bool Follows(Timeline later, Timeline earlier) =>
        later.Name.ClusterId == earlier.Name.ClusterId
        && later.States is [var first, ..]
        && earlier.States.Count > 0
        && first.Index >= earlier.LastIndex
        && first.Revision > earlier.LastRevision
        && later.Name.Began.ToUnixTimeSeconds() >= earlier.LastSecond;
}
