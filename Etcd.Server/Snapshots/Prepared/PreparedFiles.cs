using System.Globalization;
using System.Security.Cryptography;
using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;

namespace Etcd.Server.Snapshots.Prepared;

/// <summary>
/// The files of prepared states, in the snapshot directory. Each has the content of a saved snapshot (etcd's database, then its
/// SHA-256), and the name <c>{id in 16 hexadecimal digits}-{SHA-256}.prepared</c>. A file gets that name only when it is
/// complete. It is synced while it is being loaded, so a crash may corrupt it, which its SHA-256 detects. Any thread.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="folder">The folder.</param>
internal sealed class PreparedFiles(IFileSystem files, string folder)
{
    private const string Extension = ".prepared";

    // Each start deletes files with this extension.
    private const string UnfinishedExtension = ".tmp";
    private const int HashBytes = SHA256.HashSizeInBytes;
    private const int BufferBytes = 256 * 1024;

    private int _count;

    /// <summary>Begins to receive a state.</summary>
    /// <param name="bytes">Its expected size; zero if unknown.</param>
    /// <exception cref="FileSystemException">There is no room for it (<see cref="FileSystemError.NoSpace"/>), among others.</exception>
    public IncomingState Begin(long bytes)
    {
        int number = Interlocked.Increment(ref _count);
        return new IncomingState(
            this, files, Path.Combine(folder, "prepared-" + number.ToString(CultureInfo.InvariantCulture) + UnfinishedExtension), bytes);
    }

    /// <summary>Keeps a received state, which is complete.</summary>
    public PreparedStateName Keep(IncomingState incoming, LogIndex id)
    {
        var name = new PreparedStateName(id, incoming.Sha256);
        incoming.Rename(PathOf(name));
        return name;
    }

    /// <summary>The states in the folder.</summary>
    public IReadOnlyList<PreparedStateName> All() => !files.DirectoryExists(folder) ? [] : [.. files.List(folder).Select(Parse).OfType<PreparedStateName>()];

    /// <summary>Deletes a state if it is there.</summary>
    public void Delete(PreparedStateName name)
    {
        if (files.FileExists(PathOf(name)))
            files.DeleteFile(PathOf(name));
    }

    /// <summary>
    /// Whether a state may stay in memory until it is used, which makes loading faster. It must be small, and the disk must have
    /// space for the checkpoint that writes it later.
    /// </summary>
    public bool MayStayInMemory(PreparedStateName name, long bytesMax)
    {
        using IDataFile file = files.Open(PathOf(name), FileOpenMode.Read);
        return file.Length <= bytesMax && file.Length <= files.FreeBytes(folder) - Limits.DiskReserveBytes;
    }

    /// <summary>Opens a state as it is sent to other members: the database, and its SHA-256.</summary>
    public Stream Open(PreparedStateName name) => new DataFileStream(files.Open(PathOf(name), FileOpenMode.Read));

    /// <summary>Reads a state.</summary>
    /// <param name="name">The state.</param>
    /// <param name="into">Receives the keys. The caller discards it if this fails.</param>
    /// <param name="checksHash">Whether to verify the file's SHA-256.</param>
    /// <param name="cancellation">Takes effect within some records.</param>
    /// <exception cref="IOException">The file is missing or corrupt, or there is no room for the state.</exception>
    /// <exception cref="InvalidDataException">The snapshot is corrupt.</exception>
    public PreparedState Load(PreparedStateName name, StoreImport into, bool checksHash, CancellationToken cancellation)
    {
        using Stream content = OpenDatabase(PathOf(name));
        if (checksHash && HashOf(content, cancellation) != name.Sha256)
            throw new InvalidDataException($"{PathOf(name)} is corrupt: it does not match its SHA-256");

        var import = StateImport.Read(content, into, cancellation);
        if (import.Revision > Limits.PreparedRevisionMax)
            throw new InvalidDataException($"the snapshot ends at revision {import.Revision}, which leaves no room for later ones");

        return new PreparedState(import, [.. into.LeasedKeys()]);
    }

    /// <summary>Throws unless a file looks like an etcd database.</summary>
    internal void RequireDatabase(string path)
    {
        using Stream content = OpenDatabase(path);
        StateImport.RequireEtcdDatabase(new BoltReader(content));
    }

    private static PreparedStateName? Parse(string name)
    {
        string[] parts = name.Split('-', '.');
        return name.EndsWith(Extension, StringComparison.Ordinal) && parts is [{ Length: 16 } id, { Length: 2 * HashBytes } hash, _]
            && ulong.TryParse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong index)
            ? new PreparedStateName(new LogIndex(index), hash)
            : null;
    }

    private static string HashOf(Stream content, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[BufferBytes];
        for (int read = content.Read(buffer); read > 0; read = content.Read(buffer))
        {
            cancellation.ThrowIfCancellationRequested();
            hash.AppendData(buffer, 0, read);
        }

        content.Position = 0;
        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    private PrefixStream OpenDatabase(string path)
    {
        IDataFile file = files.Open(path, FileOpenMode.Read);
        return new PrefixStream(file, Math.Max(0, file.Length - HashBytes), ownsFile: true);
    }

    private string PathOf(PreparedStateName name) =>
        Path.Combine(folder, name.Id.Value.ToString("x16", CultureInfo.InvariantCulture) + "-" + name.Sha256 + Extension);
}
