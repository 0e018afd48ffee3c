namespace Etcd.Server.Archive.Writing;

/// <summary>
/// A follower's archive work: it finds the timeline that its leader writes, records the lineage, and writes a tag that shows
/// the leader that the archive is shared.
/// </summary>
internal sealed class ArchiveFollower(ArchiveDependencies dependencies, ArchiveView view)
{
    private (TimelineName Timeline, ProgressMarkName Mark)? _seen;
    private long _checkedAt;
    private TimeSpan _wait;

    /// <summary>Checks the archive if that is due.</summary>
    /// <returns>Whether a check ran.</returns>
    public bool RunOnce()
    {
        if (_wait != TimeSpan.Zero && dependencies.Clock.GetElapsedTime(_checkedAt) < _wait)
            return false;

        // Check more often at first, because a new cluster's first timeline is about to appear.
        TimeSpan sooner = _wait + dependencies.Options.Interval;
        _wait = IsStillWritten() || Find() || sooner > dependencies.Options.AuditInterval ? dependencies.Options.AuditInterval : sooner;
        _checkedAt = dependencies.Clock.GetTimestamp();
        return true;
    }

    /// <summary>
    /// The fast path, which costs one request. It returns false once an hour to force a full check, which keeps the view's
    /// incremental listings short for a shutdown or a leader change.
    /// </summary>
    private bool IsStillWritten()
    {
        if (_seen is not var (timeline, mark) || dependencies.PinnedRestores.Oldest is not null
            || Timeline.ReadMarks(dependencies.Target, timeline, mark.Index) is not [.., var newest]
            || newest == mark || mark.IsFarFrom(newest))
        {
            return false;
        }

        _seen = (timeline, newest);
        return true;
    }

    private bool Find()
    {
        _seen = null;
        if (OwnLineage.Find(dependencies, view.Lineages(createsRoot: false)) is not { HasDiverged: false } own)
            return false;

        dependencies.Bookmark.Save(own.Lineage.Id);
        dependencies.PinnedRestores.ReleaseThrough(own.NewestState);
        string tag = TagNames.Member(dependencies.Owner.Member);
        // The follower tracks progress by marks, and a new timeline may have none yet.
        if (own.Last.Marks is not [.., var mark])
            return false;

        if (!own.Last.Tags.Contains(tag))
            dependencies.Target.Write($"{own.Last.Name}/{tag}", default);

        _seen = (own.Last.Name, mark);
        return true;
    }
}
