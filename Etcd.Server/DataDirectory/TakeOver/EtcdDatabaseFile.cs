using System.Globalization;
using System.Text;
using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Snapshots;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.DataDirectory.TakeOver;

/// <summary>
/// <c>member/snap/db</c>, where etcd keeps a member's state. This server keeps its state elsewhere, and puts a guard file there
/// that neither etcd nor etcdutl can open. Otherwise etcd, started on this directory by mistake, would serve an outdated or
/// empty state.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="folder">The snapshots' folder.</param>
/// <param name="syncs">Whether to sync writes to disk.</param>
internal sealed class EtcdDatabaseFile(IFileSystem files, string folder, bool syncs)
{
    // etcd and etcdutl look for numbers in the first two pages. A length of whole sectors means that there is no hash at the end.
    private const int GuardBytes = 1024;
    private const string FirstLine = "This is no etcd database: Etcd.Server has this member's data.\n";
    private const string Text = FirstLine + """

        Its state is in ../store, its log in ../wal. This file keeps etcd and etcdutl from opening the folder: they
        would find an old state here, or none.

        To read what the member has, or to go back to etcd, while the server is stopped:

            Etcd.Server snapshot export FILE --data-dir DIR
            etcdutl snapshot restore FILE --data-dir NEW

        If etcd had this folder before, the database that it left is beside this file, as db.etcd. What was written since
        is not in it.

        """;

    private const string KeptName = "db.etcd";

    public string FilePath { get; } = Path.Combine(folder, "db");

    /// <summary>Whether the file exists and is etcd's database, rather than this server's guard file.</summary>
    public bool IsEtcdDatabase => files.FileExists(FilePath) && !IsOurs();

    /// <summary>Whether a restore wrote the database, and it no longer matches its SHA-256. An empty commit of bbolt leaves that in place.</summary>
    public bool IsCorruptSinceRestore()
    {
        try
        {
            using Stream content = Open();
            if (new BoltReader(content).Transaction > BoltWriter.Transaction)
                return false;
        }
        catch (InvalidDataException)
        {
            // The hash decides whether the database is corrupt.
        }

        return DatabaseFile.HasWrongHash(files, FilePath);
    }

    /// <summary>Opens etcd's database for reading.</summary>
    public Stream Open() => new DataFileStream(files.Open(FilePath, FileOpenMode.Read));

    /// <summary>
    /// Renames etcd's database, if there is one, and puts this server's file in its place; durable on return. After a crash or on a full
    /// disk, there may be no file or still etcd's; the next start tries again. Until then the log has all that etcd would lack.
    /// </summary>
    /// <returns>The new path of etcd's database; null if there was none.</returns>
    public string? ReplaceWithGuardFile()
    {
        string? kept = null;
        if (files.FileExists(FilePath))
        {
            if (IsOurs())
            {
                return null;
            }

            kept = FreeName();
            files.Rename(FilePath, kept);
            // Sync before reusing the name, or after a crash only the new file might exist.
            Sync();
        }

        FullDisk.Try(WriteOurs);
        return kept;
    }

    private void WriteOurs()
    {
        string temporary = FilePath + ".tmp";
        using (IDataFile file = files.Open(temporary, FileOpenMode.CreateOrTruncate))
        {
            file.WriteAt(Encoding.ASCII.GetBytes(Text.PadRight(GuardBytes, '\n')), 0);
            if (syncs)
            {
                file.FullSync();
            }
        }

        files.Rename(temporary, FilePath);
        Sync();
    }

    private bool IsOurs()
    {
        using IDataFile file = files.Open(FilePath, FileOpenMode.Read);
        byte[] found = new byte[GuardBytes];
        string text = Encoding.ASCII.GetString(found, 0, file.ReadAt(found, 0));
        // Accept either of the two signatures, because a flipped bit can spoil only one.
        return text.StartsWith(FirstLine, StringComparison.Ordinal)
            || (file.Length == GuardBytes && text.Contains("Its state is in ../store", StringComparison.Ordinal));
    }

    /// <summary>The folder may switch between etcd and this server repeatedly; never replace an earlier database.</summary>
    private string FreeName()
    {
        string name = Path.Combine(folder, KeptName);
        for (int i = 2; files.FileExists(name); i++)
        {
            name = Path.Combine(folder, string.Create(CultureInfo.InvariantCulture, $"{KeptName}.{i}"));
        }

        return name;
    }

    private void Sync()
    {
        if (syncs)
        {
            files.SyncDirectory(folder);
        }
    }
}
