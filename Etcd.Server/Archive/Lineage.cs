namespace Etcd.Server.Archive;

/// <summary>
/// The timelines that belong to one raft log: a branch of the archive. The cluster ID is not enough to group them: a restored copy, and a
/// cluster that restarts empty, derive the same ID from the same flags.
/// </summary>
/// <param name="Id">The name of its first timeline, which may have expired.</param>
/// <param name="Timelines">Its timelines in the order of the log, including those without a state.</param>
internal sealed record Lineage(TimelineName Id, IReadOnlyList<Timeline> Timelines)
{
    // A recovery has added a multiple of this to the highest log index and revision that it knew.
    private const long RecoveryMargin = 1_000_000_000;

    /// <summary>The timeline that reaches furthest.</summary>
    public Timeline Newest => Timelines[^1];

    /// <summary>The newest timeline, ignoring those that never got a complete state. Requires <see cref="WasRestorable"/>.</summary>
    public Timeline Current => Timelines.Last(static t => t.WasRestorable);

    /// <summary>The marks of all its timelines.</summary>
    public IEnumerable<ProgressMarkName> Marks => Timelines.SelectMany(static t => t.Marks);

    /// <summary>The highest <see cref="ProgressMarkName.Age"/> among the lineage's marks.</summary>
    public long Age => Marks.Select(static m => m.Age).DefaultIfEmpty().Max();

    /// <summary>Whether the lineage has, or once had, a complete state to restore from.</summary>
    public bool WasRestorable => Timelines.Any(static t => t.WasRestorable);

    /// <summary>The tags of all its timelines.</summary>
    public IEnumerable<string> Tags => Timelines.SelectMany(static t => t.Tags).Distinct();

    /// <summary>
    /// The timelines with which a history ends. Up to release 0.4.0, a recovery or a forced start continued its lineage, and the
    /// timeline that it left may have gone on.
    /// </summary>
    public IEnumerable<Timeline> Ends
    {
        get
        {
            Timeline[] all = [.. Timelines.Where(static t => t.WasRestorable)];
            return all.Where((timeline, i) => i == all.Length - 1 || MayHaveGoneOn(timeline, all[i + 1]));

            static bool MayHaveGoneOn(Timeline timeline, Timeline next) =>
                timeline.States.Count > 0 && next.States.Count > 0 && MayOutlast(timeline, next.States[0]);
        }
    }

    /// <summary>Describes the lineage for an operator who must choose between two histories.</summary>
    public string Describe() => (WasRestorable ? Current.Describe() : $"the recovery {Id}, which has no full copy yet") + Branches.DescribeFork(this);

    /// <summary>The latest time in the lineage's object names, ignoring times after a limit.</summary>
    public long LastSecondUpTo(long limit) => Timelines.Max(t => t.LastSecondUpTo(limit));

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
    /// Whether a timeline reaches beyond the first state of the next, or that state is a recovery's from another point than its end.
    /// </summary>
    private static bool MayOutlast(Timeline timeline, FullStateName next)
    {
        long gap = (long)next.Index.Value - (long)timeline.LastIndex.Value;
        long added = (gap + (RecoveryMargin / 2)) / RecoveryMargin * RecoveryMargin;
        return (gap < added || (added > 0 && next.Revision != timeline.LastRevision + added)) && !timeline.Tags.Contains(Branches.Left(timeline));
    }

    /// <summary>
    /// Infers whether a timeline continues another, because an unmarked one has no lineage tag. Within a lineage, the log index
    /// and the revision only grow, whereas a restored or empty cluster starts its log from the beginning.
    /// </summary>
    private static bool Follows(Timeline later, Timeline earlier) =>
        later.Name.ClusterId == earlier.Name.ClusterId
        && later.States is [var first, ..]
        && earlier.States.Count > 0
        && first.Index >= earlier.LastIndex
        && first.Revision > earlier.LastRevision
        && later.Name.Began.ToUnixTimeSeconds() >= earlier.LastSecond;
}
