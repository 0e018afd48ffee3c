namespace Etcd.Server.Archive.Writing;

/// <summary>Detects whether another cluster is writing to some lineages, by comparing successive listings.</summary>
internal sealed class WriterWatch(ArchiveParts parts)
{
    private (string Activity, long At)? _first;

    /// <summary>
    /// True if the lineages have changed; false if they have stayed unchanged for <see cref="ArchiveParts.QuietTime"/>; otherwise
    /// null.
    /// </summary>
    public bool? IsWritten(IEnumerable<Lineage> lineages)
    {
        string activity = string.Join(' ', lineages.SelectMany(static l => l.Timelines).Select(static t => t.Activity));
        (string before, long at) = _first ??= (activity, parts.Clock.GetTimestamp());
        return activity != before ? true : parts.Clock.GetElapsedTime(at) >= parts.QuietTime ? false : null;
    }
}
