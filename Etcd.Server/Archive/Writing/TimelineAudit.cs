using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Checks that the timeline being written still has a full state and the log after it, that the other members can reach it, and
/// that no other cluster writes to it. It lists objects; <c>etcdutl archive verify</c> checks their content.
/// </summary>
/// <param name="parts">The member.</param>
/// <param name="view">The archive.</param>
/// <param name="copy">The archiver of the log.</param>
/// <param name="lineage">The timeline's lineage.</param>
/// <param name="inherited">The chunks that the timeline had when this member took it over.</param>
internal sealed class TimelineAudit(ArchiveParts parts, ArchiveView view, LogCopy copy, TimelineName lineage, IEnumerable<PieceName> inherited)
{
    // A follower needs up to two audit intervals to notice a new timeline.
    private const double GraceIntervals = 2.5;

    private readonly HashSet<MemberId> _reported = [];
    private HashSet<PieceName> _known = [.. inherited];
    private PieceName[] _foreign = [];
    private long? _firstAt;
    private long _listedAt;

    public bool IsDue => _firstAt is null || parts.Clock.GetElapsedTime(_listedAt) >= parts.Options.AuditInterval;

    /// <summary>Whether the timeline is beyond repair, so that a new one must begin.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Looks for everything that a restore of the newest point needs.</summary>
    /// <param name="state">The newest state.</param>
    /// <returns>Whether all objects exist.</returns>
    public bool Run(StateName state)
    {
        Timeline timeline = view.Read(copy.Timeline);
        _listedAt = parts.Clock.GetTimestamp();
        _firstAt ??= _listedAt;
        IsBroken = !timeline.Tags.Contains(TimelineName.DescriptionFile) || timeline.Conflict is not null;
        if (IsBroken)
        {
            parts.Status.Lost();
            ArchiveLog.Lost(parts.Logger, $"timeline {timeline.Name} was {(timeline.Conflict is null ? "deleted" : "written by two clusters")}");
            return false;
        }

        // An older version began the timeline, or the tag was deleted.
        if (TagNames.LineageIn(timeline.Tags) is null)
            parts.Target.Write($"{timeline.Name}/{TagNames.Lineage(lineage)}", default);

        foreach (string tag in parts.Founders().Select(TagNames.Founder).Except(timeline.Tags))
            parts.Target.Write($"{timeline.Name}/{tag}", default);

        // A deposed leader may have completed a newer state.
        if (timeline.States is [.., var newest] && newest.Index > state.Index)
            state = newest;

        _known.UnionWith(copy.Written);
        copy.Written.Clear();
        _foreign = [.. _foreign, .. timeline.Pieces.Where(p => p.Last > state.Index && !_known.Contains(p))];
        _known = [.. timeline.Pieces];
        ReportUnshared(timeline);

        LogIndex reached = timeline.Reach(state.Index);
        string? loss = reached < copy.Last
            ? $"{timeline.Name.Log} lacks entry {reached.Next}"
            : StateDescription.FindLoss(parts.Target, timeline.Name, state);
        if (loss is null)
        {
            parts.Status.Audited();
            return true;
        }

        parts.Status.Lost();
        ArchiveLog.Lost(parts.Logger, loss);
        return false;
    }

    /// <summary>
    /// Compares the chunks that others wrote with this member's log. A deposed or stopping member writes the same entries. A cluster that
    /// was started on a copy of a data directory does not.
    /// </summary>
    /// <param name="confirmedAt">A timestamp at which this member had applied all committed entries.</param>
    public void CheckForeignPieces(long confirmedAt)
    {
        if (_foreign.Length == 0 || confirmedAt <= _listedAt)
            return;

        if (LogComparison.Of(parts, copy.Timeline, _foreign).Relation is LogRelation.Different or LogRelation.Ahead)
        {
            var from = new LogIndex(_foreign.Min(static p => p.First.Value));
            ArchiveLog.Conflict(parts.Logger, copy.Timeline.ToString(), from.Value);
            parts.Target.Write($"{copy.Timeline}/{TagNames.Conflict(from)}", default);
            parts.Status.Lost();
            IsBroken = true;
        }

        _foreign = [];
    }

    private void ReportUnshared(Timeline timeline)
    {
        TimeSpan grace = parts.Options.AuditInterval * GraceIntervals;
        if (parts.Clock.GetElapsedTime(_firstAt!.Value) < grace)
            return;

        foreach ((MemberId member, TimeSpan? activeFor) in parts.Others())
        {
            if (activeFor >= grace && !timeline.Tags.Contains(TagNames.Member(member)) && _reported.Add(member))
                ArchiveLog.NotShared(parts.Logger, member.ToString(), parts.Place.Name);
        }
    }
}
