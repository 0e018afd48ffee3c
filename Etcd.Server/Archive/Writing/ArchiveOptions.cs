namespace Etcd.Server.Archive.Writing;

/// <summary>The intervals and sizes for writing the archive. The defaults suit every cluster; tests use smaller values.</summary>
internal sealed record ArchiveOptions
{
    /// <summary>How often the log is copied.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How often the leader checks that the archive still has its objects, and followers check that they can reach the archive.
    /// </summary>
    public TimeSpan AuditInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long a stopping member continues to write. Docker kills a container 10 s after SIGTERM.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The longest time between two full states, unless nothing was written.</summary>
    public TimeSpan StateInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The amount of log, in bytes, after which a new full state may be taken. It is taken once that log is also larger than the
    /// store.
    /// </summary>
    public long StateAfterBytes { get; init; } = 1L << 30;

    /// <summary>The maximum size of a log chunk or of a part of a state, before compression.</summary>
    public int ChunkBytes { get; init; } = 8 << 20;

    /// <summary>How far back the archive reaches; zero for no limit.</summary>
    public TimeSpan Retention { get; init; } = TimeSpan.FromDays(30);

    /// <summary>How often expired objects are deleted.</summary>
    public TimeSpan CleaningInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The number of small log chunks that are merged into one.</summary>
    public int ChunksPerMerge { get; init; } = 60;

    /// <summary>The delay after the first error. It doubles with each further error.</summary>
    public TimeSpan RetryPause { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The maximum delay after an error.</summary>
    public TimeSpan RetryPauseMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The maximum delay between deletes that keep failing.</summary>
    public TimeSpan DeletePauseMax { get; init; } = TimeSpan.FromMinutes(5);
}
