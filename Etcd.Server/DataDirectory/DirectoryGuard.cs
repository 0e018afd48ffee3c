using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.DataDirectory;

/// <summary>
/// Notices when a running member's directories are deleted, moved or replaced. Writes to the open files would still succeed, but a restart
/// would not find them. The member must not exit then, because its memory and those files may be the last copy of the data. Thread-safe.
/// </summary>
/// <param name="wal">The log.</param>
/// <param name="store">The store's folder.</param>
/// <param name="onMissing">Called when a file is missing, and not again until all files are back.</param>
internal sealed class DirectoryGuard(WriteAheadLog wal, StoreFolder store, Action<string> onMissing)
{
    private string? _missing;

    /// <summary>Returns false only if a directory is provably gone or replaced. Costs two path lookups, which may block.</summary>
    public bool IsInPlace()
    {
        string? missing = wal.MissingFile ?? store.MissingFile;
        if (Interlocked.Exchange(ref _missing, missing) is null && missing is not null)
            onMissing(missing);

        return missing is null;
    }
}
