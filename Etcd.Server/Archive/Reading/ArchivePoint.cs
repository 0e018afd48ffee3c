using System.Globalization;

namespace Etcd.Server.Archive.Reading;

/// <summary>A point in the history of a cluster: a revision, a time, or the end of the archive.</summary>
internal readonly record struct ArchivePoint
{
    /// <summary>The newest state in the archive.</summary>
    public static ArchivePoint End => default;

    /// <summary>The revision; 0 if the point is not given as a revision.</summary>
    public long Revision { get; private init; }

    /// <summary>The time, in Unix seconds; 0 if the point is not given as a time. The point is the beginning of that second.</summary>
    public long Second { get; private init; }

    /// <summary>The name of the only timeline to look in; null for any.</summary>
    public string? Timeline { get; init; }

    /// <summary>The lineage of the cluster that requests the restore; null if there is no such cluster, or it has no archive.</summary>
    public TimelineName? Lineage { get; init; }

    public bool IsEnd => Revision == 0 && Second == 0;

    /// <summary>The state right after a revision was written.</summary>
    public static ArchivePoint AtRevision(long revision) => new() { Revision = revision };

    /// <summary>The state at the beginning of a second, by the clocks of the members.</summary>
    public static ArchivePoint At(DateTimeOffset time) => new() { Second = Math.Max(1, time.ToUnixTimeSeconds()) };

    /// <summary>Whether a state with this revision and time certainly existed at this point.</summary>
    public bool IsAfter(long revision, long second) => Revision != 0 ? revision <= Revision : Second == 0 || second < Second;

    /// <summary>Formats a second as --to accepts it.</summary>
    public static string TimeText(long second) =>
        DateTimeOffset.FromUnixTimeSeconds(second).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public override string ToString() => Revision != 0 ? string.Create(CultureInfo.InvariantCulture, $"revision {Revision}")
        : Second != 0 ? TimeText(Second)
        : "the newest state";
}
