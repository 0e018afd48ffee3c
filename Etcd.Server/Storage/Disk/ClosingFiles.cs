using Etcd.Server.Storage.Index;

namespace Etcd.Server.Storage.Disk;

/// <summary>Deleted files that are still open because readers may use them. Writer thread only.</summary>
internal sealed class ClosingFiles(StoreWorker worker)
{
    private readonly List<ClosingFile> _files = [];
    private readonly List<LeftState> _left = [];

    /// <summary>Whether any file only waits for <see cref="Close"/>.</summary>
    public bool Any => _files.Exists(static closing => !closing.File.IsPinned);

    /// <summary>Adds deleted files.</summary>
    /// <param name="files">The files.</param>
    /// <param name="index">The current index, of which their readers hold pins.</param>
    public void Add(List<StoreFile> files, KeyIndex index)
    {
        foreach (StoreFile file in files)
            _files.Add(new ClosingFile(file, index, index.Epochs.GraceEpoch));
    }

    /// <summary>Keeps all files open until the readers of a replaced state are gone. Call once readers can see the new state.</summary>
    public void AddReplaced(KeyIndex index) => _left.Add(new LeftState(index, index.Epochs.GraceEpoch));

    /// <summary>Asks the worker to close the files whose last readers are gone.</summary>
    /// <returns>Whether any are waiting for readers. Files held by an export are checked again when there is other work.</returns>
    public bool Close()
    {
        // Readers of a replaced state hold pins of its index only, and may read any of its files.
        _left.RemoveAll(static left =>
        {
            while (!left.Index.Epochs.HasReached(left.Epoch) && left.Index.Collect())
            {
            }

            return left.Index.Epochs.HasReached(left.Epoch);
        });
        if (_left.Count > 0)
            return true;

        _files.RemoveAll(closing =>
        {
            closing.Index.Collect();
            if (!closing.Index.Epochs.HasReached(closing.Epoch) || closing.File.IsPinned)
                return false;

            worker.Close(closing.File);
            return true;
        });
        return Any;
    }

    /// <summary>A replaced state, and the epoch of its index at which its readers are gone.</summary>
    private readonly record struct LeftState(KeyIndex Index, long Epoch);

    /// <summary>A deleted file that may still have readers. They hold pins of the index that was current when they began.</summary>
    private readonly record struct ClosingFile(StoreFile File, KeyIndex Index, long Epoch);
}
