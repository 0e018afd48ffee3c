using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Chooses the files to copy: those with a notable share of dead data, to free its space, and those that are corrupt or must be defragmented.
/// Writer thread only.
/// </summary>
internal sealed class FileRewrites
{
    // The most that one job copies, so that neither a checkpoint nor a sync of the log waits long behind it.
    private const long CopyBytesMax = 2L << 20;

    // The most that is copied before a checkpoint frees the space of the sources.
    private const long CopiedBytesMax = 256L << 20;

    // A file is copied when a smaller share of it is live.
    private const double LiveShareMin = 0.8;
    private const double LiveShareMinForced = 0.98;

    // Restarts leave small files. Merge them when there are more than this many.
    private const int SmallFilesMax = 8;

    private readonly HashSet<ulong> _corrupt = [];
    private ulong _forcedThrough;
    private long _copiedBytes;

    // The segments of all chosen files. Choosing visits the whole log, so doing it for each job would take quadratic time.
    private Queue<LogSegment> _planned = new();

    /// <summary>Whether a file may need to be copied.</summary>
    public bool MayBeNeeded { get; private set; }

    /// <summary>Whether files are copied because <see cref="Force"/> or <see cref="Repair"/> asked for it.</summary>
    public bool IsForced => _forcedThrough != 0 || _corrupt.Count > 0;

    /// <summary>Whether copying must pause until a checkpoint has deleted the sources.</summary>
    public bool NeedsCheckpoint => _copiedBytes > CopiedBytesMax;

    /// <summary>Looks again for files to copy, because records have died or the set of files has changed.</summary>
    public void Resume() => MayBeNeeded = true;

    /// <summary>Copies every file up to an id that has more than a trace of dead data.</summary>
    public void Force(ulong through)
    {
        _forcedThrough = through;
        MayBeNeeded = true;
    }

    /// <summary>Copies a corrupt file, whatever its share of dead data.</summary>
    public void Repair(ulong file)
    {
        _corrupt.Add(file);
        _planned.Clear();
        MayBeNeeded = true;
    }

    /// <summary>Ends the copying until <see cref="Resume"/>, and forgets forced copies.</summary>
    public void Stop()
    {
        MayBeNeeded = false;
        _forcedThrough = 0;
        _corrupt.Clear();
        _planned.Clear();
    }

    /// <summary>Counts copied bytes whose sources still exist.</summary>
    public void Count(long bytes) => _copiedBytes += bytes;

    /// <summary>Resets the count, because a checkpoint has deleted the sources of all copies.</summary>
    public void ResetCopiedBytes() => _copiedBytes = 0;

    /// <summary>Chooses the next runs to copy, all of one file.</summary>
    /// <param name="segments">The log.</param>
    /// <param name="except">A file to leave alone; may be null.</param>
    /// <returns>The runs; none if no file needs to be copied.</returns>
    public List<JobRun> Next(LogSegment[] segments, StoreFile? except)
    {
        if (TakePlanned(segments) is { Count: > 0 } runs)
            return runs;

        HashSet<StoreFile> files = [.. Choose(segments, except)];
        if (files.Count > 0)
            _planned = new(segments.Where(s => s.Extent is { } extent && files.Contains(extent.File)).OrderBy(s => s.Extent!.File.Id));

        return TakePlanned(segments);
    }

    private IEnumerable<StoreFile> Choose(LogSegment[] segments, StoreFile? except)
    {
        var live = new Dictionary<StoreFile, double>();
        foreach (LogSegment segment in segments)
        {
            if (segment.Extent is not { } extent)
                continue;

            double share = extent.Place.DataBytes == 0 ? 1 : (double)segment.LiveBytes / extent.Place.DataBytes;
            live[extent.File] = live.GetValueOrDefault(extent.File) + (share * (extent.Place.DataBytes + extent.Place.IndexBytes));
        }

        KeyValuePair<StoreFile, double>[] others = [.. live.Where(f => f.Key != except)];
        bool manySmall = others.Count(f => f.Value < StoreFormat.FileBytes / 8) > SmallFilesMax;
        foreach ((StoreFile file, double bytes) in others)
        {
            bool isForced = file.Id <= _forcedThrough;
            double share = bytes / Math.Max(1, file.Length - StoreFormat.FileHeadBytes);
            if (_corrupt.Contains(file.Id) || share < (isForced ? LiveShareMinForced : LiveShareMin) || (manySmall && bytes < StoreFormat.FileBytes / 8))
                yield return file;
        }
    }

    private List<JobRun> TakePlanned(LogSegment[] segments)
    {
        var runs = new List<JobRun>();
        for (long bytes = 0; bytes < CopyBytesMax && _planned.TryPeek(out LogSegment? next);)
        {
            if (runs.Count > 0 && next.Extent!.File != runs[0].Sources[0].Segment.Extent!.File)
                break;

            int first = Math.Max(0, RevisionLog.IndexOf(segments, next.First));
            int at = first;
            while (bytes < CopyBytesMax && at < segments.Length && segments[at].Extent?.File == next.Extent!.File
                && _planned.TryPeek(out LogSegment? planned) && planned == segments[at])
            {
                bytes += _planned.Dequeue().UsedBytes;
                at++;
            }

            // A checkpoint may have replaced a planned segment.
            if (at > first)
                runs.Add(new JobRun(first, Array.ConvertAll(segments[first..at], SegmentSource.Of)));
            else
                _planned.Dequeue();
        }

        return runs;
    }
}
