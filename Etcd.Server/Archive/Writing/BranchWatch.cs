namespace Etcd.Server.Archive.Writing;

/// <summary>Lets a serving leader check regularly whether its archive has another history, and alerts while it does.</summary>
internal sealed class BranchWatch(ArchiveDependencies dependencies, ArchiveView view)
{
    private long? _checkedAt;

    /// <summary>Checks the archive if that is due.</summary>
    /// <param name="lineage">The lineage being written.</param>
    /// <param name="current">The timeline being written.</param>
    public void RunOnce(TimelineName lineage, TimelineName current)
    {
        if (_checkedAt is { } at && dependencies.Clock.GetElapsedTime(at) < dependencies.Options.AuditInterval)
            return;

        _checkedAt = dependencies.Clock.GetTimestamp();
        IReadOnlyList<Lineage> all = view.Lineages(createsRoot: false);
        if (all.FirstOrDefault(l => l.Id == lineage) is not { } own)
            return;

        bool isNew = !own.Tags.Contains(Branches.Marker);
        List<Lineage> rivals = [];
        foreach (Lineage other in Branches.Others(own, all).Where(other => !Branches.Covers(own.Tags, other)))
        {
            // Such a lineage is the past of a forced start, or was begun by an earlier leader of this cluster.
            bool isInLog = OwnLineage.IsInLog(dependencies, other);
            if (isInLog && isNew)
                Tag(Branches.From(other.Newest.Name.ToString(), other.Newest.LastRevision));

            if (!isInLog && Branches.Unseen(own, [other]).Any())
                rivals.Add(other);
            else
                Tag(isInLog ? Branches.Over(other) : Branches.Beside(other));
        }

        if (isNew)
            Tag(Branches.Marker);

        // A stopping member may have added this cluster's own entries to a timeline that its leader had left.
        foreach (Timeline left in own.Ends.SkipLast(1).Where(t => LogComparison.Of(dependencies, t.Name, t.Chunks).Relation == LogRelation.Same))
            dependencies.Target.Write($"{left.Name}/{Branches.Left(left)}", default);

        if (rivals.Count > 0 && dependencies.Status.ConflictSeenAt is null)
            ArchiveLogMessages.OtherHistory(dependencies.Logger, rivals.Select(static l => l.Describe()), dependencies.Store.CurrentRevision);

        dependencies.Status.ConflictSeenAt = rivals.Count > 0 ? dependencies.Now : null;

        void Tag(string tag) => dependencies.Target.Write($"{current}/{tag}", default);
    }
}
