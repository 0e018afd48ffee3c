using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Lists a cluster's timelines from their newest state on. A month of log has tens of thousands of objects, and S3 lists a thousand per request.
/// </summary>
internal sealed class ArchiveView(ArchiveParts parts)
{
    private readonly Dictionary<TimelineName, LogIndex> _from = [];

    /// <summary>All lineages with this cluster's id.</summary>
    /// <param name="createsRoot">Whether to create a root that this member has never seen.</param>
    /// <exception cref="IOException">The root has vanished, or the archive cannot be read.</exception>
    public IReadOnlyList<Lineage> Lineages(bool createsRoot)
    {
        if (!parts.Target.HasRoot())
        {
            if (parts.Bookmark.HasSeenRoot)
            {
                parts.Status.Lost();
                throw new DirectoryNotFoundException(
                    $"the archive's folder {parts.Place.Name} has vanished; mount it again, or create it to start a full copy");
            }

            if (!createsRoot)
                return [];

            parts.Target.CreateRoot();
        }

        parts.Bookmark.Save(parts.Bookmark.Lineage);
        return Lineage.Of(Timeline.NamesIn(parts.Target).Where(name => name.ClusterId == parts.Owner.ClusterId).Select(Read));
    }

    public Timeline Read(TimelineName name)
    {
        LogIndex from = _from.GetValueOrDefault(name);
        var timeline = Timeline.Read(parts.Target, name, from);
        // What seems to be missing may now be part of a joined piece that begins earlier.
        if (from != default && (timeline.End?.Last != timeline.LastIndex || timeline.Marks.Count == 0))
            timeline = Timeline.Read(parts.Target, name);

        _from[name] = timeline.SinceNewestState().FirstOrDefault().First;
        return timeline;
    }
}
