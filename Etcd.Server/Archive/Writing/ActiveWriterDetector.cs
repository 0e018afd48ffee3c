namespace Etcd.Server.Archive.Writing;

/// <summary>Detects whether another cluster is writing to some lineages, by comparing successive listings.</summary>
internal sealed class ActiveWriterDetector(ArchiveDependencies dependencies)
{
    private (string Activity, long At)? _first;

    /// <summary>
    /// True if the lineages have changed; false if they have stayed unchanged for <see cref="ArchiveDependencies.QuietTime"/>; otherwise
    /// null.
    /// </summary>
    public bool? HasActiveWriter(IEnumerable<Lineage> lineages)
    {
        string activity = string.Join(' ', lineages.SelectMany(static l => l.Timelines).Select(static t => t.ActivityFingerprint));
        (string before, long at) = _first ??= (activity, dependencies.Clock.GetTimestamp());
        return activity != before ? true : dependencies.Clock.GetElapsedTime(at) >= dependencies.QuietTime ? false : null;
    }
}
