using Etcd.Server.Commands;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>The lineage that a member's log belongs to.</summary>
/// <param name="Lineage">The lineage.</param>
/// <param name="End">How the end of its <see cref="Last"/> timeline compares with the log.</param>
internal sealed record OwnLineage(Lineage Lineage, LogComparison End)
{
    public Timeline Last => Lineage.Current;

    /// <summary>Whether a recovery or a forced start lies between the lineage's end and the member's log.</summary>
    public bool IsOfEarlierEpoch { get; init; }

    /// <summary>Whether the member's log does not continue the lineage, or has not caught up with it yet.</summary>
    public bool HasDiverged => End.Relation is LogRelation.Different or LogRelation.Ahead || Last.Conflict is not null || IsOfEarlierEpoch;

    /// <summary>The log index of the newest full state in the archive.</summary>
    public LogIndex NewestState => Last.States is [.., var state] ? state.Index : default;

    /// <summary>Finds the lineage whose end is in the member's log, or else the one that the member remembers.</summary>
    public static OwnLineage? Find(ArchiveDependencies dependencies, IReadOnlyList<Lineage> lineages)
    {
        OwnLineage? remembered = null;
        foreach (Lineage lineage in lineages.Where(l => l.WasRestorable && l.Id.ClusterId == dependencies.Owner.ClusterId)
            .Reverse().OrderByDescending(static l => l.Current.LastIndex.Value))
        {
            Timeline last = lineage.Current;
            var end = LogComparison.Of(dependencies, last.Name, last.Chunks);
            bool isRemembered = lineage.Id == dependencies.Bookmark.Lineage;
            // A copy of the cluster remembers the original's lineage. Its terms can reveal that even if its log does not reach back far enough.
            if (isRemembered && end.Relation == LogRelation.Unknown && last.Contradicts(dependencies.Terms(), last.LastIndex, dependencies.Target))
                end = end with { Relation = LogRelation.Different };

            bool isEarlier = end.LastRequest.IsRequest() && end.LastRequest.Term.Epoch < dependencies.Node.Term.Epoch;
            var found = new OwnLineage(lineage, end) { IsOfEarlierEpoch = isEarlier };
            if (found is { End.Relation: LogRelation.Same, HasDiverged: false })
                return found;

            if (isRemembered)
                remembered = found;
        }

        return remembered;
    }

    /// <summary>Whether the member's log provably has all entries of a lineage.</summary>
    public static bool IsInLog(ArchiveDependencies dependencies, Lineage lineage) =>
        lineage.Id.ClusterId == dependencies.Owner.ClusterId && lineage.Ends.Count() <= 1 && lineage.Newest.Conflict is null
        && LogComparison.Of(dependencies, lineage.Newest.Name, lineage.Newest.Chunks).Relation == LogRelation.Same;

    /// <summary>Whether the log can be appended to the last timeline.</summary>
    /// <param name="target">The archive.</param>
    /// <param name="obstacle">Why the timeline cannot be continued; null if a live restore has ended it, which is normal.</param>
    public bool CanContinue(IArchiveTarget target, out string? obstacle)
    {
        obstacle = HasDiverged ? "it belongs to another history"
            : Last.End is null ? "its full state or its log is missing"
            : End.Corruption ?? (End.Relation == LogRelation.Unknown ? "this member's log does not reach back to its end" : FormatFault(target));
        // The first state already includes the restore that began the timeline.
        return obstacle is null && !(End.LastRequest.Index > Last.States[0].Index && End.LastRequest.IsSwitch());
    }

    private string? FormatFault(IArchiveTarget target)
    {
        try
        {
            Timeline.RequireSupportedFormat(target, Last.Name);
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }
}
