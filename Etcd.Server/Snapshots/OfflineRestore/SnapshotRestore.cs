using System.Globalization;
using System.Security.Cryptography;
using Etcd.Server.Bolt;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Snapshots.OfflineRestore;

/// <summary>
/// Creates a member's data directory from a snapshot: the state, with the members of a new cluster instead of the old ones, and a log that
/// begins after it. Checks the file before writing anything. Writes the .snap file first and the log last, which is renamed when complete.
/// No member starts with only one of them (<see cref="MemberRecovery"/>), so after a crash none can start empty. The content is streamed, so
/// it may be of any size.
/// </summary>
internal static class SnapshotRestore
{
    private const int HashBytes = 32;

    // Every page size is a multiple of this, so a file that is 32 bytes longer than such a multiple ends with a hash.
    private const int SectorBytes = 512;
    private const int BufferBytes = 256 * 1024;
    private const string ClaimName = "restore.lock";
    private static readonly Term InitialTerm = new(1);

    /// <summary>Runs the restore.</summary>
    /// <param name="options">The snapshot, the target folder and the new cluster.</param>
    /// <param name="files">The file system.</param>
    /// <param name="log">Receives progress messages.</param>
    /// <param name="walOptions">Options for writing the log; null for the defaults.</param>
    /// <exception cref="FormatException">The options conflict.</exception>
    /// <exception cref="IOException">The folder already exists, or the disk failed.</exception>
    /// <exception cref="InvalidDataException">The file is corrupt or is not a snapshot.</exception>
    public static void Run(RestoreOptions options, IFileSystem files, ILogger log, WalOptions? walOptions = null)
    {
        MemberBootstrap bootstrap = options.Bootstrap();
        Member[] members = [.. bootstrap.InitialMembers.OrderBy(m => m.Id.Value)];
        string dataDir = Path.GetFullPath(options.EffectiveDataDir);
        string walDir = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.EffectiveWalDir));
        string snapDir = Path.Combine(dataDir, "member", "snap");
        RefuseExisting(files, options, dataDir, walDir, ownFiles: 0);
        OfflineRestoreLogMessages.Restoring(log, options.File, walDir, dataDir, snapDir);

        using IDataFile source = files.Open(options.File, FileOpenMode.Read);
        long length = CheckHash(source, options.SkipHashCheck);
        var snapshots = new SnapshotDirectory(files, snapDir);
        var voters = new ConfState([.. members.Select(m => m.Id)], []);
        var position = new Snapshot(new LogIndex((ulong)members.Length), InitialTerm, voters, Membership(members));
        var reader = new BoltReader(new PrefixStream(source, length));
        var writer = new BoltWriter(RestoredState.Buckets(reader, members, position, (long)options.BumpRevision, out long? raised));
        if (raised is { } revision)
        {
            OfflineRestoreLogMessages.BumpingRevision(log, revision - (long)options.BumpRevision, (long)options.BumpRevision, revision);
            OfflineRestoreLogMessages.MarkingCompacted(log, revision);
        }

        string claim = Claim(files, options, dataDir, walDir);
        string newLog = walDir + WalFormat.TemporaryExtension;
        string logMade = newLog;
        try
        {
            snapshots.Create();
            snapshots.Save(position);
            string database = options.ForEtcd ? Path.Combine(snapDir, "db") : snapshots.DatabasePath(position.Index);
            DatabaseFile.Write(files, database, writer.Chunks(), withHash: true);
            WriteLog(files, newLog, bootstrap, members, position, walOptions ?? new WalOptions());
            files.Rename(newLog, walDir);
            logMade = walDir;
            files.SyncDirectory(Path.GetDirectoryName(walDir)!);
        }
        catch
        {
            // Neither folder had content, so the command can be repeated once there is space.
            files.DeleteTree(Path.Combine(dataDir, "member"));
            files.DeleteTree(logMade);
            throw;
        }
        finally
        {
            files.DeleteFile(claim);
        }

        foreach (Member member in members)
            OfflineRestoreLogMessages.AddedMember(log, Hex(bootstrap.ClusterId), Hex(member.Id.Value), member.PeerUrls);

        OfflineRestoreLogMessages.Restored(log, options.File, walDir, dataDir, snapDir);
        if (raised is null)
            OfflineRestoreLogMessages.RevisionMayFall(log, dataDir);
    }

    /// <summary>Copies a snapshot to a new file, with its revision raised.</summary>
    public static void Raise(IFileSystem files, string from, string to, long bump)
    {
        using IDataFile source = files.Open(from, FileOpenMode.Read);
        var reader = new BoltReader(new PrefixStream(source, CheckHash(source, skip: false)));
        DatabaseFile.Write(files, to, new BoltWriter(RestoredState.Raised(reader, bump)).Chunks(), withHash: true);
    }

    /// <summary>Checks the options and the target folder, for callers that have long work to do before the snapshot exists.</summary>
    /// <exception cref="FormatException">The options conflict.</exception>
    /// <exception cref="IOException">The folder already exists.</exception>
    public static void Check(RestoreOptions options, IFileSystem files)
    {
        _ = options.Bootstrap();
        RefuseExisting(files, options, Path.GetFullPath(options.EffectiveDataDir), Path.GetFullPath(options.EffectiveWalDir), ownFiles: 0);
    }

    /// <summary>
    /// Claims the data directory by creating a file, whose path it returns. A concurrent restore finds that file and stops.
    /// </summary>
    private static string Claim(IFileSystem files, RestoreOptions options, string dataDir, string walDir)
    {
        files.CreateDirectoryDurably(dataDir);
        string claim = Path.Combine(dataDir, ClaimName);
        try
        {
            files.Open(claim, FileOpenMode.CreateNew).Dispose();
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.AlreadyExists)
        {
            throw new IOException($"another restore is writing to data-dir \"{options.EffectiveDataDir}\"", e);
        }

        try
        {
            // Another restore may have finished since the first check.
            RefuseExisting(files, options, dataDir, walDir, ownFiles: 1);
            return claim;
        }
        catch
        {
            files.DeleteFile(claim);
            throw;
        }
    }

    private static void RefuseExisting(IFileSystem files, RestoreOptions options, string dataDir, string walDir, int ownFiles)
    {
        if (files.FileExists(dataDir) || (files.DirectoryExists(dataDir) && files.List(dataDir).Count > ownFiles))
            throw new IOException($"data-dir \"{options.EffectiveDataDir}\" not empty or could not be read");

        if (files.DirectoryExists(walDir) || files.FileExists(walDir))
            throw new IOException($"wal-dir \"{options.EffectiveWalDir}\" exists");
    }

    /// <summary>Whether a file of this size has anything after its last page: a hash, or a corrupt one.</summary>
    public static bool HasTail(long fileBytes) => fileBytes % SectorBytes != 0;

    /// <summary>Compares a snapshot with the hash at its end.</summary>
    /// <param name="file">The snapshot.</param>
    /// <param name="skip">Whether to accept a missing or wrong hash.</param>
    /// <returns>Size of the database, without the hash after it.</returns>
    /// <exception cref="InvalidDataException">The hash is missing or wrong.</exception>
    public static long CheckHash(IDataFile file, bool skip)
    {
        bool hasHash = file.Length % SectorBytes == HashBytes;
        long length = hasHash ? file.Length - HashBytes : file.Length;
        if (skip)
            return length;

        if (!hasHash)
            throw new InvalidDataException("snapshot missing hash but --skip-hash-check=false");

        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        byte[] buffer = new byte[BufferBytes];
        for (long at = 0; at < length;)
        {
            int read = file.ReadAt(buffer.AsSpan(0, (int)Math.Min(buffer.Length, length - at)), at);
            if (read == 0)
                throw new InvalidDataException("the snapshot became shorter while it was read");

            hash.AppendData(buffer, 0, read);
            at += read;
        }

        byte[] expected = new byte[HashBytes];
        file.ReadAt(expected, length);
        byte[] found = hash.GetHashAndReset();
        return found.AsSpan().SequenceEqual(expected)
            ? length
            : throw new InvalidDataException($"expected sha256 [{string.Join(' ', expected)}], got [{string.Join(' ', found)}]");
    }

    private static ReadOnlyMemory<byte> Membership(Member[] members) => V2MembershipStore.Encode(new ClusterState.Snapshot(members, null, []));

    private static void WriteLog(
        IFileSystem files, string folder, MemberBootstrap bootstrap, Member[] members, Snapshot position, WalOptions options)
    {
        byte[] metadata = new MemberMetadata(bootstrap.Id, bootstrap.ClusterId).Encode();
        files.DeleteTree(folder);
        using var wal = WriteAheadLog.Create(files, folder, metadata, options);
        Entry[] entries =
        [
            .. members.Select((member, i) => new Entry(
                InitialTerm, new LogIndex((ulong)i + 1), EntryType.ConfChange, ConfChangeCommand.Add(member).Encode())),
        ];
        wal.Append(new HardState(InitialTerm, members[0].Id, position.Index), entries);
        wal.SaveSnapshotMarker(new WalSnapshotMark(position.Index, position.Term, position.Configuration));
    }

    private static string Hex(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);
}
