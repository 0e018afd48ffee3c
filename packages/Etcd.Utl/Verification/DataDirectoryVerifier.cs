using System.Globalization;
using System.Text;
using Etcd.CommandLine.Output;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Io;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Verification;

/// <summary>
/// Reads a member's whole data directory and reports corruption. It verifies the checksums of the log and the store, and then loads
/// the state as a start would. Writes nothing.
/// </summary>
/// <param name="folder">The data directory.</param>
/// <param name="includesUncommitted">Whether the state includes the entries after the commit index.</param>
/// <param name="output">Receives a line for each part.</param>
/// <param name="progress">Receives the amount read.</param>
internal sealed class DataDirectoryVerifier(StoppedDataDirectory folder, bool includesUncommitted, Action<string> output, Progress progress)
{
    private int _damages;

    /// <summary>Runs the check.</summary>
    /// <returns>The number of corrupt locations.</returns>
    public int Run()
    {
        CheckLog();
        foreach (string path in new SnapshotDirectory(folder.Files, folder.Folders.Snapshots).FindCorruptFiles())
            Report($"{path}: it is not a snapshot, or its checksum does not match");

        if (!folder.IsEtcds)
            CheckStore();

        CheckState();
        CheckStartRecords();
        CheckBookmarkAndKeys();
        output(_damages == 0 ? "no corruption found" : string.Create(CultureInfo.InvariantCulture, $"{_damages} corrupt"));
        return _damages;
    }

    private void CheckLog()
    {
        var log = WalCheck.Run(folder.Files, folder.Folders.Wal);
        if (log.Corruption is not null)
            Report($"the log after index {log.Last}: {log.Corruption.Message}");
        else
            Tell($"log: {log.Files} files, up to index {log.Last} of term {log.LastTerm}{(log.IsTorn ? "; its last write is torn, which the next start repairs" : "")}");
    }

    private void CheckStore()
    {
        try
        {
            int before = _damages;
            var store = StoreFolder.Open(folder.Files, folder.Folders.Store);
            StoreCheck.Run(store, damage => Report(damage.Reason), (read, total) => progress.Report(read, total, "bytes of the store"));
            if (_damages == before && store.Mark is { } mark)
                Tell($"store: revision {store.Revision}, at index {mark.Index}");
        }
        catch (StoreException e)
        {
            Report(e.Message);
        }
    }

    /// <summary>Parts that are sound may still not belong together.</summary>
    private void CheckState()
    {
        if (_damages > 0 && !folder.IsEtcds)
            return;

        try
        {
            using var state = MemberState.Load(folder, progress, includesUncommitted: includesUncommitted);
            var status = DatabaseStatus.Of(state);
            Tell($"state: revision {status.Revision}, {status.TotalKey} keys, {state.Members.Members.Count} members");
            if (state.Uncommitted is { } writes)
                output($"uncommitted: {writes}. {UncommittedWrites.Outcome(includesUncommitted)}");
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            Report(e.Message);
        }
    }

    private void CheckStartRecords()
    {
        try
        {
            if (new Server.Lifecycle.StartRecords(folder.Files, folder.Folders.Member, syncs: false).HistoryVerdict is { } historyVerdict)
                output($"withdrawn: {historyVerdict.Evidence}");
        }
        catch (IOException e)
        {
            Report(e.Message);
        }
    }

    private void CheckBookmarkAndKeys()
    {
        var files = new DirectoryFiles(folder.Files, folder.Folders.Member, syncs: false);
        foreach (string name in folder.Files.List(files.FolderPath).Where(static name => name.EndsWith(".jwks", StringComparison.Ordinal)))
        {
            if (WhitespaceChecksum.IsWrongAtEndOf(Encoding.UTF8.GetString(files.Read(name))))
                Report($"{files.PathOf(name)}: its checksum does not match. The member fetches the keys again");
        }

        try
        {
            _ = new ArchiveBookmark(folder.Files, files.FolderPath, place: "", isNewLog: false, CancellationToken.None);
        }
        catch (IOException e)
        {
            Report(e.Message);
        }
    }

    private void Tell(FormattableString line) => output(line.ToString(CultureInfo.InvariantCulture));

    private void Report(string what)
    {
        _damages++;
        output("corrupt: " + what);
    }
}
