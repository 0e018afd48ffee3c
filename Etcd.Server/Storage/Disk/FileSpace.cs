namespace Etcd.Server.Storage.Disk;

/// <summary>
/// The size of the state's files. Excludes files that only wait for the next checkpoint to be deleted. The writer thread updates it; any thread
/// may read <see cref="Bytes"/>.
/// </summary>
internal sealed class FileSpace(StoreFolder folder)
{
    private const long NoJob = -1;

    private long _beforeJob = NoJob;

    // Size of file data that no longer belongs to this state and goes with the next checkpoint. Negative if a state was installed during a
    // job: its files are not in the size from before the job.
    private long _superseded;

    public long Bytes => AllBytes - Volatile.Read(ref _superseded);

    // Until a job's result is taken, its writes are counted as unwritten bytes or as their sources, and its deletions do not count yet.
    private long AllBytes => Volatile.Read(ref _beforeJob) is not NoJob and var before ? before : folder.FileBytes;

    public void BeginJob() => Volatile.Write(ref _beforeJob, folder.FileBytes);

    public void EndJob() => Volatile.Write(ref _beforeJob, NoJob);

    /// <summary>Records that copies have replaced this many bytes of file data.</summary>
    public void Supersede(long bytes) => Volatile.Write(ref _superseded, _superseded + bytes);

    /// <summary>Records that a checkpoint has deleted all superseded files.</summary>
    public void CountAll() => Volatile.Write(ref _superseded, 0);

    /// <summary>Marks all files except the given ones as superseded.</summary>
    public void CountOnly(IEnumerable<StoreFile> files) => Volatile.Write(ref _superseded, AllBytes - files.Sum(static f => f.Length));
}
