using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Checks that the timeline being written still has a full state and the log after it, that the other members can reach it, and
/// that no other cluster writes to it. It lists objects; <c>etcdutl archive verify</c> checks their content.
/// </summary>
/// <param name="dependencies">The member.</param>
/// <param name="view">The archive.</param>
/// <param name="copy">The archiver of the log.</param>
/// <param name="lineage">The timeline's lineage.</param>
/// <param name="inherited">The chunks that the timeline had when this member took it over.</param>
internal sealed class TimelineAudit(
    ArchiveDependencies dependencies, ArchiveView view, LogArchiver copy, TimelineName lineage, IEnumerable<LogChunkName> inherited)
{
    // A follower needs up to two audit intervals to notice a new timeline.
    private const double GraceIntervals = 2.5;

    private readonly HashSet<MemberId> _reported = [];
    private HashSet<LogChunkName> _known = [.. inherited];
    private LogChunkName[] _foreign = [];
    private FullStateName? _searchedFor;
    private long? _firstAt;
    private long _listedAt;

    public bool IsDue => _firstAt is null || dependencies.Clock.GetElapsedTime(_listedAt) >= dependencies.Options.AuditInterval;

    /// <summary>Whether the timeline is beyond repair, so that a new one must begin.</summary>
    public bool IsBroken { get; private set; }

    /// <summary>Looks for everything that a restore of the newest point needs.</summary>
    /// <param name="state">The newest state.</param>
    /// <returns>Whether all objects exist.</returns>
    public bool Run(FullStateName state)
    {
        Timeline timeline = view.Read(copy.Timeline);
        _listedAt = dependencies.Clock.GetTimestamp();
        // Look as a reader does, whenever its search begins elsewhere. An earlier leader may have stopped before it noticed the other writer.
        if (timeline.Conflict is null && _searchedFor != state
            && Timeline.Read(dependencies.Target, timeline.Name).WithConflict(timeline.States.Reverse(), dependencies.Target).Conflict is { } from)
        {
            ReportConflict(from);
            return false;
        }

        _searchedFor = state;
        _firstAt ??= _listedAt;
        IsBroken = !timeline.Tags.Contains(TimelineName.DescriptionFile) || timeline.Conflict is not null;
        if (IsBroken)
        {
            dependencies.Status.MarkLost();
            ArchiveLogMessages.Lost(
                dependencies.Logger, $"timeline {timeline.Name} was {(timeline.Conflict is null ? "deleted" : "written by two clusters")}");
            return false;
        }

        // The timeline is unmarked, or the tag was deleted.
        if (TagNames.LineageIn(timeline.Tags) is null)
            dependencies.Target.Write($"{timeline.Name}/{TagNames.Lineage(lineage)}", default);

        _known.UnionWith(copy.Written);
        copy.Written.Clear();
        _foreign = [.. _foreign, .. timeline.Chunks.Where(p => p.Last > state.Index && !_known.Contains(p))];
        _known = [.. timeline.Chunks];
        ReportUnshared(timeline);

        // A deposed leader may have completed a newer state.
        if (timeline.States is [.., var newest] && newest.Index > state.Index)
            state = newest;

        LogIndex reached = timeline.LastContiguousIndex(state.Index);
        string? loss = reached < copy.Last
            ? $"{timeline.Name.Log} lacks entry {reached.Next}"
            : FullStateManifest.FindMissingObject(dependencies.Target, timeline.Name, state);
        if (loss is null)
        {
            dependencies.Status.MarkAudited();
            return true;
        }

        dependencies.Status.MarkLost();
        ArchiveLogMessages.Lost(dependencies.Logger, loss);
        return false;
    }

    /// <summary>
    /// Compares the chunks that others wrote with this member's log. A deposed or stopping member writes the same entries. A cluster that
    /// was started on a copy of a data directory does not.
    /// </summary>
    /// <param name="confirmedAt">A timestamp at which this member had applied all committed entries.</param>
    public void CheckForeignChunks(long confirmedAt)
    {
        if (_foreign.Length == 0 || confirmedAt <= _listedAt)
            return;

        if (LogComparison.Of(dependencies, copy.Timeline, _foreign).Relation is LogRelation.Different or LogRelation.Ahead)
            ReportConflict(new LogIndex(_foreign.Min(static p => p.First.Value)));

        _foreign = [];
    }

    private void ReportConflict(LogIndex from)
    {
        ArchiveLogMessages.Conflict(dependencies.Logger, copy.Timeline.ToString(), from.Value);
        dependencies.Target.Write($"{copy.Timeline}/{TagNames.Conflict(from)}", default);
        dependencies.Status.MarkLost();
        IsBroken = true;
    }

    private void ReportUnshared(Timeline timeline)
    {
        TimeSpan grace = dependencies.Options.AuditInterval * GraceIntervals;
        if (dependencies.Clock.GetElapsedTime(_firstAt!.Value) < grace)
            return;

        foreach ((MemberId member, TimeSpan? activeFor) in dependencies.Others())
        {
            if (activeFor >= grace && !timeline.Tags.Contains(TagNames.Member(member)) && _reported.Add(member))
                ArchiveLogMessages.NotShared(dependencies.Logger, member.ToString(), dependencies.Location.Name);
        }
    }
}
