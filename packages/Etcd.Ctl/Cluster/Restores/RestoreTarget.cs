using Etcd.Utl.Archives;
using Etcd.Utl.Databases;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>The snapshot to restore. Disposing closes it, and deletes its temporary files.</summary>
internal sealed class RestoreTarget : IDisposable
{
    private readonly string _path;
    private readonly ScratchDirectory? _scratch;

    private RestoreTarget(string path, Stream content, ScratchDirectory? scratch = null, ArchivedSnapshot? snapshot = null) =>
        (_path, Content, _scratch, Archived) = (path, content, scratch, snapshot);

    /// <summary>The snapshot's bytes.</summary>
    public Stream Content { get; }

    /// <summary>Where in an archive it is from; null for a file.</summary>
    public ArchivedSnapshot? Archived { get; }

    /// <summary>Opens a snapshot that somebody has saved.</summary>
    /// <exception cref="IOException">There is no such file.</exception>
    public static RestoreTarget OfFile(string path)
    {
        // Unlike Exists, this throws if access to the path is denied.
        _ = new FileInfo(path.Length > 0 ? path : ".").Attributes;
        if (!File.Exists(path) || FileKind.IsSpecial(path))
            throw new IOException($"open {path}: {(Path.Exists(path) ? "not a regular file" : "no such file or directory")}");

        return new RestoreTarget(path, new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read));
    }

    /// <summary>Builds the requested state from an archive. Its snapshot is generated while it is read.</summary>
    /// <param name="archive">The archive.</param>
    /// <param name="folder">Where to build the state; empty for the system's temporary directory.</param>
    /// <param name="cancellation">Cancels the work.</param>
    /// <exception cref="IOException">The archive does not have the state, or the disk is full.</exception>
    /// <exception cref="InvalidDataException">The archive is corrupt.</exception>
    public static async Task<RestoreTarget> OfArchiveAsync(ClusterArchive archive, string folder, CancellationToken cancellation)
    {
        var scratch = new ScratchDirectory(folder);
        ArchivedSnapshot? snapshot = null;
        try
        {
            string path = Path.Combine(scratch.FullName, "snapshot.db");
            snapshot = await archive.RestoreAsync(path, cancellation);
            return new RestoreTarget(path, snapshot.Open(), scratch, snapshot);
        }
        catch
        {
            snapshot?.Dispose();
            scratch.Dispose();
            throw;
        }
    }

    /// <summary>Checks the snapshot as the members would, and says what is in it.</summary>
    /// <exception cref="InvalidDataException">It is corrupt.</exception>
    public DatabaseStatus Describe()
    {
        Archived?.Save();
        return DatabaseStatus.OfSnapshot(_path);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Content.Dispose();
        Archived?.Dispose();
        _scratch?.Dispose();
    }
}
