namespace Etcd.Server.Archive.Writing;

/// <summary>When the archive is written. The defaults suit every cluster; tests make them small.</summary>
internal sealed record ArchiveOptions
{
    /// <summary>How often the log is copied.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How often the leader checks that the archive still has what it was given, and followers that they reach it.</summary>
    public TimeSpan AuditInterval { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long a stopping member goes on writing. Docker kills a container 10 s after SIGTERM.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The longest time between two full states, unless nothing was written.</summary>
    public TimeSpan StateInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>The log after which a new full state may be taken, in bytes. The state is taken once the log is also larger than the store.</summary>
    public long StateAfterBytes { get; init; } = 1L << 30;

    /// <summary>The most bytes in a piece of the log or a part of a state, before compression.</summary>
    public int PieceBytes { get; init; } = 8 << 20;

    /// <summary>How far back the archive reaches; zero for no limit.</summary>
    public TimeSpan Retention { get; init; } = TimeSpan.FromDays(30);

    /// <summary>How often expired objects are deleted.</summary>
    public TimeSpan CleaningInterval { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The number of pieces of the log that are joined to one.</summary>
    public int PiecesJoined { get; init; } = 60;

    /// <summary>The pause after an error; twice as long after each further one.</summary>
    public TimeSpan RetryPause { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The longest pause.</summary>
    public TimeSpan RetryPauseMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The longest pause of deletes that keep failing.</summary>
    public TimeSpan DeletePauseMax { get; init; } = TimeSpan.FromMinutes(5);
}
