using System.Collections.Concurrent;
using Etcd.Server.Io;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Does the store's disk work, one job at a time: copies segments into files and writes checkpoints. One thread calls <see cref="RunOnce"/>;
/// the store's writer calls <see cref="Begin"/>.
/// <para>A checkpoint syncs, in this order: the records; the names of their files; the new manifest next to the old one; its name. Only then
/// are files deleted that it does not name.</para>
/// If the disk is full or a source is corrupt, the job ends without effect and its writes are undone, because the log needs the space. Any
/// other failure is final, since the state of the disk is unknown.
/// </summary>
internal sealed class StoreWorker(StoreFolder folder, PageCache cache, IStoreEvents events)
{
    private readonly SegmentWriter _writer = new(folder, cache);
    private readonly HashSet<StoreFile> _files = [];
    private readonly ConcurrentQueue<StoreFile> _toClose = new();
    private StoreJob? _job;

    /// <summary>The file being appended to. The value may be outdated as soon as it is read.</summary>
    public StoreFile? Current => _writer.Current;

    /// <summary>Hands over a job. The previous one must be done.</summary>
    public void Begin(StoreJob job)
    {
        Volatile.Write(ref _job, job);
        events.OnDiskWork();
    }

    /// <summary>Hands over a deleted file without readers. Closing it frees its blocks, which takes too long for the writer thread.</summary>
    public void Close(StoreFile file)
    {
        _toClose.Enqueue(file);
        events.OnDiskWork();
    }

    /// <summary>Closes a deleted file and runs the pending job.</summary>
    /// <returns>False if there was neither.</returns>
    public bool RunOnce()
    {
        if (_toClose.TryDequeue(out StoreFile? deleted))
            deleted.Close();

        if (Interlocked.Exchange(ref _job, null) is not { } job)
            return deleted is not null;

        foreach (SegmentWriter? adopted in job.Adopted)
            adopted?.HandOver(_writer);

        _files.UnionWith(job.LoadedFiles);
        _writer.Mark();
        if (Write(job, out Manifest? manifest) && manifest is not null)
        {
            // From here on the new manifest is in effect, whatever happens.
            Delete(manifest, job);
            events.OnCheckpoint(manifest.Mark);
        }

        job.Finish();
        return true;
    }

    private bool Write(StoreJob job, out Manifest? manifest)
    {
        manifest = null;
        try
        {
            manifest = Run(job);
            return true;
        }
        catch (FileSystemException e) when (FullDisk.Is(e))
        {
            job.IsOutOfSpace = true;
        }
        catch (StoreException)
        {
            // The read has already reported the corruption.
            job.IsCorrupt = true;
        }

        _files.ExceptWith(_writer.Created);
        _files.UnionWith(_writer.Undo());
        return false;
    }

    private Manifest? Run(StoreJob job)
    {
        if (job.StartsNewFile)
            _writer.EndFile();

        foreach (JobRun run in job.Runs)
        {
            run.Copies = _writer.Copy(run.Sources, keepBlocks: job.Checkpoint is not null);
            foreach (LogSegment copy in run.Copies)
                _files.Add(copy.Extent!.File);
        }

        if (job.Checkpoint is not { } checkpoint)
            return null;

        Manifest manifest = checkpoint with { Meta = [.. job.Meta], Extents = Extents(job) };
        _writer.Sync();
        events.BeforeCheckpoint();
        folder.Write(manifest);
        foreach (string path in folder.ManifestPaths)
            cache.Corruptions.Forget(path);

        return manifest;
    }

    // The log as it will be with the copies in place. The copies contain no dead records.
    private static List<ManifestExtent> Extents(StoreJob job)
    {
        var extents = new List<ManifestExtent>(job.All.Length);
        int run = 0;
        for (int at = 0; at < job.All.Length;)
        {
            if (run < job.Runs.Count && job.Runs[run].First == at)
            {
                foreach (LogSegment copy in job.Runs[run].Copies)
                    extents.Add(Extent(copy, dead: null));

                at += job.Runs[run++].Sources.Length;
                continue;
            }

            extents.Add(Extent(job.All[at].Segment, job.All[at].Dead));
            at++;
        }

        return extents;
    }

    private static ManifestExtent Extent(LogSegment segment, ulong[]? dead) =>
        new(segment.Extent!.File.Id, segment.Extent.Place, segment.First, dead);

    private void Delete(Manifest manifest, StoreJob job)
    {
        HashSet<ulong> named = [.. manifest.Extents.Select(e => e.File)];
        foreach (StoreFile file in _files.Where(f => !named.Contains(f.Id) && f != _writer.Current).OrderBy(f => f.Id).ToList())
        {
            if (!FullDisk.Try(() => folder.DeleteFile(file)))
                continue;

            _files.Remove(file);
            job.Deleted.Add(file);
            cache.Corruptions.Forget(file.Path);
        }

        folder.DeleteUnopened();
    }
}
