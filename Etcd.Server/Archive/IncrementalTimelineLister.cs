using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>
/// Lists timelines incrementally: after the first listing, only from their newest state on. A month of log has tens of
/// thousands of objects, and S3 lists a thousand per request.
/// </summary>
internal sealed class IncrementalTimelineLister(IArchiveTarget target)
{
    private readonly Dictionary<TimelineName, LogIndex> _from = [];

    public IReadOnlyList<Lineage> Lineages() => Lineage.Of(Timeline.NamesIn(target).Select(Read));

    public Timeline Read(TimelineName name)
    {
        LogIndex from = _from.GetValueOrDefault(name);
        var timeline = Timeline.Read(target, name, from);
        // Entries that seem to be missing may now be in a merged chunk that begins earlier.
        if (from != default && (timeline.End?.Last != timeline.LastIndex || timeline is { Marks: [], IsUnmarked: false }))
            timeline = Timeline.Read(target, name);

        _from[name] = timeline.SinceNewestState().FirstOrDefault().First;
        return timeline;
    }
}
