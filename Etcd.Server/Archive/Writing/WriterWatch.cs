namespace Etcd.Server.Archive.Writing;

/// <summary>Finds out whether another cluster is writing some lineages, from successive listings.</summary>
internal sealed class WriterWatch(ArchiveParts parts)
{
    private (string Activity, long At)? _first;

    /// <summary>Null until they have changed, or have stayed as they are for <see cref="ArchiveParts.QuietTime"/>.</summary>
    public bool? IsWritten(IEnumerable<Lineage> lineages)
    {
        string activity = string.Join(' ', lineages.SelectMany(static l => l.Timelines).Select(static t => t.Activity));
        (string before, long at) = _first ??= (activity, parts.Clock.GetTimestamp());
        return activity != before ? true : parts.Clock.GetElapsedTime(at) >= parts.QuietTime ? false : null;
    }
}
