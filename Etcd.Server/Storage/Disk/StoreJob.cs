using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>A run of segments that a job copies.</summary>
/// <param name="First">The position of its first segment in the log.</param>
/// <param name="Sources">The segments.</param>
internal sealed record JobRun(int First, SegmentSource[] Sources)
{
    /// <summary>The copies, once the job is done.</summary>
    public List<LogSegment> Copies { get; set; } = [];
}

/// <summary>
/// A job for the worker. The store's writer creates it, and takes the result back when it is done. Until then the log's segments do not
/// change, except that new ones are appended.
/// </summary>
internal sealed class StoreJob(RevisionLog log)
{
    private volatile bool _isDone;

    public RevisionLog Log { get; } = log;

    /// <summary>The runs to copy, in log order.</summary>
    public required IReadOnlyList<JobRun> Runs { get; init; }

    /// <summary>For a checkpoint: whether files are waiting for it to be deleted.</summary>
    public bool WasWanted { get; init; }

    /// <summary>For a checkpoint: all segments of the log with their marks of dead records.</summary>
    public SegmentSource[] All { get; init; } = [];

    /// <summary>For a checkpoint: the other fields of the manifest.</summary>
    public Manifest? Checkpoint { get; init; }

    /// <summary>For a checkpoint: the state other than keys. The worker enumerates it.</summary>
    public IEnumerable<MetaRecord> Meta { get; init; } = [];

    /// <summary>The writers of an installed state and of spilled records, whose files are not durable yet; the worker takes them over.</summary>
    public IReadOnlyList<SegmentWriter?> Adopted { get; set; } = [];

    /// <summary>Files of states that were loaded or installed since the previous job.</summary>
    public IReadOnlyList<StoreFile> LoadedFiles { get; set; } = [];

    /// <summary>Whether to start a new file first.</summary>
    public bool StartsNewFile { get; set; }

    /// <summary>The files that the job deleted, because they no longer hold live data.</summary>
    public List<StoreFile> Deleted { get; } = [];

    /// <summary>Bytes of records to copy.</summary>
    public long SourceBytes => Runs.Sum(static r => r.Sources.Sum(static s => (long)s.Segment.UsedBytes));

    /// <summary>Bytes that the copied runs take up in files.</summary>
    public long SourceFileBytes => Runs.Sum(static r => r.Sources.Sum(
        static s => s.Segment.Extent?.Place is { } place ? (long)place.DataBytes + place.IndexBytes + RecordChecksums.LengthFor(s.Segment) : 0));

    /// <summary>Whether the job was given up because the disk is full. Nothing has changed then.</summary>
    public bool IsOutOfSpace { get; set; }

    /// <summary>Whether the job was given up because a source is corrupt. Nothing has changed then.</summary>
    public bool IsCorrupt { get; set; }

    public bool IsDone => _isDone;

    /// <summary>Marks the job as done. Set all other properties first.</summary>
    public void Finish() => _isDone = true;
}
