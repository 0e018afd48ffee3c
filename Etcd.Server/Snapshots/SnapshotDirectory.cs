using System.Globalization;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Snapshots;

/// <summary>
/// A member's snapshots on disk, named as in etcd: <c>TERM-INDEX.snap</c> holds a snapshot's position and members, and <c>INDEX.snap.db</c>
/// the state (all numbers as 16 hexadecimal digits). A file is renamed to its final name only when it is complete and durable, so a crash
/// never leaves half of it.
/// <para>A received snapshot is stored in this order: database file, .snap file, record in the log. Without that record the snapshot does not
/// count, so a crash in between discards it.</para>
/// <para>One thread at a time, except for <see cref="OpenDatabase"/> and <see cref="PurgeBefore"/>. All disk errors are final.</para>
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="directory">The folder; in etcd, <c>member/snap</c>.</param>
internal sealed class SnapshotDirectory(IFileSystem files, string directory)
{
    private const string SnapshotExtension = ".snap";
    private const string DatabaseExtension = ".snap.db";
    private const string BrokenExtension = ".broken";
    private const string TemporaryExtension = ".tmp";

    private readonly Lock _purging = new();

    public string Directory { get; } = directory;

    /// <summary>Receives timings of .snap file writes; may be null.</summary>
    public SnapshotMetrics? Metrics { get; set; }

    /// <summary>Creates the folder durably if it does not exist.</summary>
    public void Create() => files.CreateDirectoryDurably(Directory);

    /// <summary>The path of a snapshot's database file.</summary>
    /// <param name="index">The snapshot's index.</param>
    public string DatabasePath(LogIndex index) => PathOf(Hex(index.Value) + DatabaseExtension);

    /// <summary>Makes a received file a snapshot's database. Its content must be durable; its new name is on return.</summary>
    /// <param name="file">The file's path, on the same file system.</param>
    /// <param name="index">The snapshot's index.</param>
    public void AdoptDatabase(string file, LogIndex index)
    {
        string path = DatabasePath(index);
        // After an attempt on a full disk, the file may already have its new name.
        if (!string.Equals(file, path, StringComparison.Ordinal) && files.FileExists(file))
            files.Rename(file, path);

        files.SyncDirectory(Directory);
    }

    /// <summary>Writes a .snap file; durable on return.</summary>
    /// <param name="snapshot">Its content.</param>
    public void Save(Snapshot snapshot)
    {
        string path = PathOf(NameOf(snapshot.Index, snapshot.Term));
        string temporary = path + TemporaryExtension;
        long began = Metrics?.Now ?? 0;
        byte[] content = SnapshotCodec.Encode(snapshot);
        Metrics?.Observe(Metrics.Encodings, began);
        using (IDataFile file = files.Open(temporary, FileOpenMode.CreateOrTruncate))
        {
            file.WriteAt(content, 0);
            long written = Metrics?.Now ?? 0;
            file.FullSync();
            Metrics?.Observe(Metrics.Syncs, written);
        }

        files.Rename(temporary, path);
        files.SyncDirectory(Directory);
        Metrics?.Observe(Metrics.Saves, began);
    }

    /// <summary>Whether there are any .snap files.</summary>
    public bool HasAny() => files.DirectoryExists(Directory) && Names(SnapshotExtension).Count > 0;

    /// <summary>Whether there are any received databases.</summary>
    public bool HasDatabase() => files.DirectoryExists(Directory) && Names(DatabaseExtension).Count > 0;

    /// <summary>
    /// Loads the newest snapshot that the caller accepts and whose database exists. Skips unreadable ones, and renames them to
    /// <c>.broken</c>.
    /// </summary>
    /// <param name="accepts">Whether the log has a record of a snapshot.</param>
    /// <returns>Null if there is none.</returns>
    public Snapshot? LoadNewest(Func<Snapshot, bool> accepts)
    {
        if (!files.DirectoryExists(Directory))
            return null;

        foreach (string name in Names(SnapshotExtension))
        {
            if (Load(name) is not { } snapshot)
            {
                files.Rename(PathOf(name), PathOf(name + BrokenExtension));
                files.SyncDirectory(Directory);
            }
            else if (accepts(snapshot) && files.FileExists(DatabasePath(snapshot.Index)))
            {
                return snapshot;
            }
        }

        return null;
    }

    /// <summary>Finds the newest readable snapshot whose database exists. Writes nothing.</summary>
    /// <param name="accepts">Whether the log has a record of a snapshot; null to accept any.</param>
    public Snapshot? FindNewest(Func<Snapshot, bool>? accepts = null) => !files.DirectoryExists(Directory) ? null : Names(SnapshotExtension)
        .Select(Load)
        .FirstOrDefault(snapshot => snapshot is not null && accepts?.Invoke(snapshot) != false && files.FileExists(DatabasePath(snapshot.Index)));

    /// <summary>The paths of .snap files that cannot be read.</summary>
    public IEnumerable<string> FindCorruptFiles() =>
        files.DirectoryExists(Directory) ? Names(SnapshotExtension).Where(name => Load(name) is null).Select(PathOf) : [];

    /// <summary>Checks both files of a snapshot, if it has both. Reads all of the database.</summary>
    /// <returns>A description that names the corrupt file; null if there is none.</returns>
    public string? FindCorruption(LogIndex index, Term term)
    {
        (string snapshot, string database) = (PathOf(NameOf(index, term)), DatabasePath(index));
        return !files.FileExists(snapshot) || !files.FileExists(database) ? null
            : Find(index, term) is null ? $"{snapshot} is corrupt: its checksum does not match"
            : DatabaseFile.HasWrongHash(files, database) ? $"{database} is corrupt: it does not match its SHA-256"
            : null;
    }

    /// <summary>Reads the .snap file of a snapshot; null if it is missing or corrupt.</summary>
    /// <param name="index">The snapshot's index.</param>
    /// <param name="term">The term of the snapshot's last entry.</param>
    public Snapshot? Find(LogIndex index, Term term) => files.FileExists(PathOf(NameOf(index, term))) ? Load(NameOf(index, term)) : null;

    /// <summary>Opens the state of a snapshot for reading. Any thread.</summary>
    /// <param name="index">The snapshot's index.</param>
    public Stream OpenDatabase(LogIndex index) => new DataFileStream(files.Open(DatabasePath(index), FileOpenMode.Read));

    /// <summary>Deletes everything older than a snapshot that the log has a record of. A crash may leave too many files, never too few.</summary>
    /// <param name="index">The oldest snapshot to keep.</param>
    public void PurgeBefore(LogIndex index)
    {
        using Lock.Scope scope = _purging.EnterScope();
        foreach (string name in Names(DatabaseExtension).Where(name => IndexOf(name) < index))
            files.DeleteFile(PathOf(name));

        foreach (string name in Names(SnapshotExtension).Where(name => IndexOf(name) < index))
            files.DeleteFile(PathOf(name));
    }

    /// <summary>
    /// Deletes what a crash left unfinished: temporary files, and databases without a record in the log. Call it before receiving anything.
    /// </summary>
    /// <param name="newest">The snapshot that the member starts from; zero if there is none.</param>
    public void DeleteUnfinished(LogIndex newest)
    {
        foreach (string name in files.List(Directory))
        {
            bool unfinished = name.EndsWith(TemporaryExtension, StringComparison.Ordinal)
                || (name.EndsWith(DatabaseExtension, StringComparison.Ordinal) && IndexOf(name) > newest);
            if (unfinished)
                files.DeleteFile(PathOf(name));
        }
    }

    /// <summary>
    /// Deletes a received file that is not needed, if it exists. Keeps one that is named as a database, because it may be in use;
    /// <see cref="PurgeBefore"/> deletes it later.
    /// </summary>
    /// <param name="file">Its path.</param>
    public void Discard(string file)
    {
        if (!file.EndsWith(DatabaseExtension, StringComparison.Ordinal) && files.FileExists(file))
            files.DeleteFile(file);
    }

    private static string NameOf(LogIndex index, Term term) => $"{Hex(term.Value)}-{Hex(index.Value)}{SnapshotExtension}";

    private static string Hex(ulong value) => value.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>The last number in a file's name; without one, the highest index, so that the file is never deleted.</summary>
    private static LogIndex IndexOf(string name)
    {
        string stem = name[..name.IndexOf('.', StringComparison.Ordinal)];
        string number = stem[(stem.LastIndexOf('-') + 1)..];
        return ulong.TryParse(number, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong index)
            ? new LogIndex(index)
            : new LogIndex(ulong.MaxValue);
    }

    /// <summary>The names in descending order of term, then index.</summary>
    private List<string> Names(string extension) =>
        [.. files.List(Directory).Where(name => name.EndsWith(extension, StringComparison.Ordinal)).OrderDescending(StringComparer.Ordinal)];

    private Snapshot? Load(string name)
    {
        using IDataFile file = files.Open(PathOf(name), FileOpenMode.Read);
        byte[] content = new byte[file.Length];
        int read = file.ReadAt(content, 0);
        return SnapshotCodec.Decode(content.AsSpan(0, read));
    }

    private string PathOf(string name) => Path.Combine(Directory, name);
}
