namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Lists a member's archive. It throws if the archive's root has vanished, so that no backup goes to the wrong
/// disk.
/// </summary>
internal sealed class ArchiveView(ArchiveDependencies dependencies)
{
    private readonly IncrementalTimelineLister _tails = new(dependencies.Target);

    /// <summary>All lineages, also those of other clusters.</summary>
    /// <param name="createsRoot">Whether to create a root that this member has never seen.</param>
    /// <exception cref="IOException">The root has vanished, or the archive cannot be read.</exception>
    public IReadOnlyList<Lineage> Lineages(bool createsRoot)
    {
        ArchiveRoot root = dependencies.Target.FindRoot();
        switch (dependencies.Bookmark.Root, root)
        {
            case (ArchiveRoot.Missing, ArchiveRoot.Missing) when !createsRoot:
                return [];
            case (ArchiveRoot.Missing, ArchiveRoot.Missing):
                dependencies.Target.CreateRoot();
                root = ArchiveRoot.Present;
                break;
            case (_, ArchiveRoot.Missing):
                throw Vanished("has vanished; mount it again, or create it");
            case (ArchiveRoot.MountPoint, ArchiveRoot.Present) when dependencies.Target.List("").Count == 0:
                throw Vanished("is no longer mounted; mount it again, or put any file into it");
            default:
                break;
        }

        dependencies.Bookmark.Save(root);
        return _tails.Lineages();
    }

    public Timeline Read(TimelineName name) => _tails.Read(name);

    private DirectoryNotFoundException Vanished(string how)
    {
        dependencies.Status.MarkLost();
        return new DirectoryNotFoundException($"the archive directory {dependencies.Location.Name} {how} to start a full copy");
    }
}
