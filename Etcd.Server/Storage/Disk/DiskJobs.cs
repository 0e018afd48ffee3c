using Etcd.Server.Primitives;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Starts the store's disk jobs, one at a time, and takes their results. New records are in memory and in the raft log until a
/// checkpoint writes them, or a large transaction spills them. A job pins the state immediately; the <see cref="StoreWorker"/>
/// does the work on its own thread. Writer thread only.
/// </summary>
internal sealed class DiskJobs(WorkingState state, StoreWorker worker, FileSpace space, CorruptionReports damages, Func<SegmentWriter> newWriter)
    : IRecordSpill
{
    private readonly FileRewrites _rewrites = new();
    private readonly ResidentRecords _resident = new(Math.Min(state.Budget.ChunkBytes, 4 << 20));
    private readonly ClosingFiles _closing = new(worker);
    private readonly List<StoreFile> _loadedFiles = [];
    private SegmentWriter? _importedBy;
    private SegmentWriter? _spilledBy;
    private StoreJob? _job;
    private bool _startsNewFile;

    /// <summary>Whether a job is running or its result has not been taken.</summary>
    public bool IsRunning => _job is not null;

    /// <summary>Whether a job is running, or a file may need to be copied.</summary>
    public bool HasWork => IsRunning || _rewrites.MayBeNeeded;

    /// <summary>Whether files are waiting for another checkpoint before they can be deleted.</summary>
    public bool WantsCheckpoint { get; private set; }

    /// <summary>Whether <see cref="Defragment"/> or <see cref="RewriteFile"/> is in progress.</summary>
    public bool IsDefragmenting => !damages.HasLost && _rewrites.IsForced;

    /// <summary>Whether deleted files are only waiting for <see cref="CloseFiles"/>.</summary>
    public bool HasFilesToClose => _closing.Any;

    /// <summary>Whether the last checkpoint found the disk full. Any thread.</summary>
    public bool IsDiskFull { get; private set; }

    public void BeginCheckpoint(CheckpointMark mark, IEnumerable<MetaRecord> meta)
    {
        Invariant.Check(_job is null, "one job at a time");
        state.Log.SealLast();
        SegmentSource[] all = Array.ConvertAll(state.Log.Segments, SegmentSource.Of);
        HandOver(new StoreJob(state.Log)
        {
            WasWanted = WantsCheckpoint,
            Runs = RunsToWrite(all),
            All = all,
            Meta = meta,
            Checkpoint = new Manifest
            {
                Mark = mark,
                Revision = state.Revision,
                Meta = [],
                Extents = [],
            },
        });
        WantsCheckpoint = false;
    }

    /// <inheritdoc/>
    /// <remarks>
    /// A running job covers only earlier segments. The next job adopts the files; after a crash before its checkpoint, no manifest
    /// lists them.
    /// </remarks>
    public bool TrySpill(int first)
    {
        SegmentWriter writer = _spilledBy ??= newWriter();
        state.Log.SealLast();
        SegmentSource[] sources = Array.ConvertAll(state.Log.Segments[first..], SegmentSource.Of);
        writer.Mark();
        bool isWritten = FullDisk.Try(() => state.Log.Replace(first, sources, writer.Copy(sources, keepBlocks: false)));
        _loadedFiles.AddRange(isWritten ? writer.Created : writer.Undo());
        WantsCheckpoint = true;
        return isWritten;
    }

    /// <summary>Copies part of a file, if there is one to copy and no other job.</summary>
    public void BeginRewrite()
    {
        // With lost records, copying would have to read what is lost.
        if (_job is not null || !_rewrites.MayBeNeeded || _rewrites.NeedsCheckpoint || damages.HasLost)
            return;

        // The current file is included only if the next job ends it.
        List<JobRun> runs = _rewrites.Next(state.Log.Segments, except: _startsNewFile ? null : worker.Current);
        if (runs.Count > 0)
        {
            HandOver(new StoreJob(state.Log) { Runs = runs });
            return;
        }

        WantsCheckpoint |= IsDefragmenting;
        _rewrites.Stop();
    }

    public void Defragment()
    {
        // Include the current file: the next job ends it.
        _startsNewFile = true;
        ulong last = Math.Max(1, worker.Current?.Id ?? 0);
        foreach (LogSegment segment in state.Log.Segments)
            last = Math.Max(last, segment.Extent?.File.Id ?? 0);

        _rewrites.Force(last);
        WantsCheckpoint = true;
    }

    public void RewriteFile(string file)
    {
        if (StoreFormat.TryParseName(Path.GetFileName(file), out ulong id))
        {
            _rewrites.Repair(id);
            _startsNewFile = true;
        }

        WantsCheckpoint = true;
    }

    /// <summary>Looks for files to copy, because a compaction has marked records dead.</summary>
    public void OnRecordsDied()
    {
        // Dead records keep their table entries until their file is copied, and the current file may have a million.
        StoreFile? current = worker.Current;
        long records = state.Log.Segments.Where(s => s.DeadBytes > 0 && s.Extent?.File == current).Sum(static s => (long)s.Count);
        _startsNewFile |= records * IndexMemory.RecordBytes > state.Budget.StateBytes / 8;
        _rewrites.Resume();
    }

    /// <summary>Closes deleted files whose last readers are gone.</summary>
    /// <returns>Whether any are waiting for readers.</returns>
    public bool CloseFiles() => _closing.Close();

    /// <summary>Takes the result of a finished job; null if there is none.</summary>
    public DiskOutcome? Take()
    {
        if (_job is not { IsDone: true } job)
            return null;

        _job = null;
        space.EndJob();
        IsDiskFull = job.Checkpoint is null ? IsDiskFull : job.IsOutOfSpace;
        if (job.IsOutOfSpace || job.IsCorrupt)
        {
            TakeFailure(job);
            return job.IsCorrupt ? DiskOutcome.Corrupt : DiskOutcome.OutOfSpace;
        }

        if (job.Checkpoint is not null)
            _closing.Add(job.Deleted, state.Index);

        if (job.Log == state.Log)
            TakeCopies(job);
        else
            CountFiles();

        return job.Checkpoint is null ? DiskOutcome.Other : DiskOutcome.Checkpoint;
    }

    /// <summary>Continues with the files of a state that has just replaced the previous one, unpublished.</summary>
    public void BeginReplacement(StoreImport import)
    {
        import.Writer?.Join();
        // If no job has run since another state was installed, that state's files are in this list too, and go with the next checkpoint.
        _importedBy = import.Writer;
        _loadedFiles.AddRange(import.Files.Union(import.Writer?.Created ?? []));
        CountFiles();
        // A loaded state is already in a checkpoint. An installed one is not, and the old state's files still exist.
        _startsNewFile |= import.Writer is not null;
        WantsCheckpoint |= import.Writer is not null;
        _rewrites.Stop();
        _rewrites.Resume();
    }

    /// <summary>Call once readers can see the new state.</summary>
    /// <param name="replaced">The index of the previous one.</param>
    public void EndReplacement(KeyIndex replaced)
    {
        damages.Replaced();
        _closing.AddReplaced(replaced);
    }

    private static IEnumerable<StoreFile> FilesOf(RevisionLog log) =>
        log.Segments.Where(static s => s.Extent is not null).Select(static s => s.Extent!.File).Distinct();

    private void CountFiles() => space.CountOnly(FilesOf(state.Log));

    private void HandOver(StoreJob job)
    {
        job.Adopted = [_importedBy, _spilledBy];
        job.LoadedFiles = [.. _loadedFiles];
        job.StartsNewFile = _startsNewFile;
        (_importedBy, _spilledBy) = (null, null);
        _loadedFiles.Clear();
        _startsNewFile = false;
        _job = job;
        space.BeginJob();
        worker.Begin(job);
    }

    private void TakeFailure(StoreJob job)
    {
        _rewrites.Stop();
        WantsCheckpoint |= job.WasWanted;
        _startsNewFile |= job.StartsNewFile;
        // When the state was replaced during the job, only the files from before the job were counted.
        if (job.Log != state.Log)
            CountFiles();
    }

    private void TakeCopies(StoreJob job)
    {
        // Start at the back, so that the positions of earlier runs stay valid.
        for (int i = job.Runs.Count - 1; i >= 0; i--)
        {
            JobRun run = job.Runs[i];
            state.Log.Replace(run.First, run.Sources, run.Copies);
            foreach (LogSegment copy in run.Copies)
                _resident.Add(copy);
        }

        _rewrites.Resume();
        if (job.Checkpoint is null)
        {
            WantsCheckpoint = true;
            _rewrites.Count(job.SourceBytes);
            space.Supersede(job.SourceFileBytes);
        }
        else
        {
            _rewrites.ResetCopiedBytes();
            space.CountAll();
        }

        state.Publish();
    }

    private List<JobRun> RunsToWrite(SegmentSource[] all)
    {
        int first = FirstToWrite();
        // An ImportMerge may leave segments in memory between those in files.
        List<JobRun> runs = [.. Enumerable.Range(0, first).Where(at => all[at].Segment.Extent is null).Select(at => new JobRun(at, [all[at]]))];
        if (first < all.Length)
            runs.Add(new JobRun(first, all[first..]));

        return runs;
    }

    // Also rewrites earlier runs that are no larger than what follows them, so that small checkpoints do not leave small runs.
    private int FirstToWrite()
    {
        LogSegment[] segments = state.Log.Segments;
        int first = state.Log.FirstUnwritten();
        // A checkpoint must succeed with what is still readable.
        if (damages.HasLost)
            return first;

        long bytes = 0;
        for (int at = first; at < segments.Length; at++)
            bytes += segments[at].LiveBytes;

        while (bytes > 0 && first > 0 && segments[first - 1].LiveBytes <= bytes && bytes + segments[first - 1].LiveBytes <= LogSegment.BlockBytes)
            bytes += segments[--first].LiveBytes;

        return first;
    }
}
