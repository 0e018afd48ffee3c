using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>The result of an <see cref="ArchiveStartupCheck"/>.</summary>
/// <param name="Objection">Describes the archived writes that the cluster lacks; null if there are none, or the archive cannot be read.</param>
/// <param name="Holds">Whether the objection still holds for a later listing of the archive.</param>
internal sealed record ArchiveFinding(string? Objection, Func<IReadOnlyList<Lineage>, bool> Holds)
{
    public static ArchiveFinding None { get; } = new(null, static _ => false);

    /// <summary>The timeline that an operator may keep to settle it; null if the archive does not have the cluster's history as its own.</summary>
    public TimelineName? OwnTimeline { get; init; }
}

/// <summary>
/// Checks whether the archive has writes that a cluster lacks, before that cluster serves. Only its leader can tell, because any
/// other member may merely lag. The volumes may have been rolled back, or a copy or a recovery may have written them.
/// </summary>
internal sealed class ArchiveStartupCheck(ArchiveDependencies dependencies, ArchiveView view)
{
    private IReadOnlyList<Lineage>? _listed;
    private Task? _confirmed;

    /// <returns>Null if the caller must ask again.</returns>
    public ArchiveFinding? Run()
    {
        // An operator has just founded or chosen this data, or has just added the archive. A restore has recorded what it saw there.
        ArchiveBookmark bookmark = dependencies.Bookmark;
        string[]? records = bookmark.Records.Contains(Branches.Marker) ? [.. bookmark.Records] : null;
        if (records is null && (bookmark.IsOverruled || bookmark.Lineage is null))
            return ArchiveFinding.None;

        _listed ??= view.Lineages(createsRoot: false);
        // The listed entries were committed before this read. Once it completes, this member has applied them, if they are its cluster's.
        _confirmed ??= dependencies.Node.LinearizeAsync(dependencies.Stopping).AsTask().MayFailLate();
        if (!_confirmed.IsCompletedSuccessfully)
        {
            _confirmed = _confirmed.IsCompleted ? null : _confirmed;
            return null;
        }

        var own = OwnLineage.Find(dependencies, _listed);
        if (own is { HasDiverged: true })
            return Objection([own.Lineage], later => later.Any(l => l.Id == own.Lineage.Id));

        TimelineName? id = own?.Lineage.Id ?? bookmark.Lineage;
        // A recovery proceeds beside a writer with another cluster ID, so that must not hold up its result.
        bool isRecovery = records?.Contains(Branches.Recovery) == true;
        bool MayObject(Lineage other) => !isRecovery || other.Id.ClusterId == dependencies.Owner.ClusterId;
        Lineage[] others = [.. OthersIn(_listed).Where(l => MayObject(l) && !OwnLineage.IsInLog(dependencies, l))];
        return others.Length == 0 ? ArchiveFinding.None
            : Objection(others, later => OthersIn(later).Any(l => others.Any(other => other.Id == l.Id))) with { OwnTimeline = own?.Last.Name };

        IEnumerable<Lineage> OthersIn(IReadOnlyList<Lineage> all) => all.FirstOrDefault(l => l.Id == id) is { } found
            ? Branches.Unseen(found, all)
            : Branches.Others(null, all).Where(other => !Branches.Covers(records ?? [], other));
    }

    private ArchiveFinding Objection(Lineage[] lineages, Func<IReadOnlyList<Lineage>, bool> holds) => new(
        $"the archive has writes that member {dependencies.Owner.Member} lacks: {string.Join("; ", lineages.Select(static l => l.Describe()))}",
        holds);
}
