using Etcd.Server.Archive;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Volumes;

/// <summary>Watches what a second deployment adds to the first one's lineage.</summary>
internal sealed class SharedArchiveChecker
{
    private readonly VolumeCluster _first;
    private readonly VolumeCluster _second;
    private readonly HashSet<string> _timelines = [];
    private readonly List<long> _writtenAt = [];

    public SharedArchiveChecker(VolumeCluster first, VolumeCluster second)
    {
        (_first, _second) = (first, second);
        first.OnArchived = OnFirst;
        second.OnArchived = OnSecond;
    }

    /// <summary>
    /// Whether the second deployment has continued the lineage from the first one's addresses, while that was wholly down. A real recovery or a
    /// rollback of all volumes leaves exactly that.
    /// </summary>
    public bool IsSuperseded { get; private set; }

    private static string TimelineOf(string name) => string.Join('/', name.Split('/')[..3]);

    private void OnFirst(string name)
    {
        _timelines.Add(TimelineOf(name));
        _writtenAt.Add(_first.Scheduler.Now);
    }

    private void OnSecond(string name)
    {
        string last = Path.GetFileName(name);
        bool continues = (_timelines.Contains(TimelineOf(name)) && LogChunkName.TryParse(last, out _))
            || _timelines.Any(timeline =>
                name.StartsWith(Path.GetDirectoryName(timeline) + "/", StringComparison.Ordinal) && last == $"lineage-{Path.GetFileName(timeline)}");

        // Without --auto-bootstrap, a lone member's data keeps its address wherever it starts.
        bool hasSameAddresses = _second.Neighbor is null || (!_first.Flags.AutoBootstrap && _first.FirstSize == 1);
        if (continues && hasSameAddresses && !_first.Hosts.Any(static host => !host.Facts.IsStray && host.Process?.Serving is { Leader.IsNone: false }))
            IsSuperseded = true;

        // A command cannot know of a writer that was away while it watched. This one has written throughout the last 20 s.
        long now = _first.Scheduler.Now;
        bool isWritten = Enumerable.Range(0, 10).All(i => _writtenAt.Exists(at => (now - at) / (2 * Engine.Scheduler.Second) == i));
        if (TagNames.RecoveryIn(last) is not null && _timelines.Contains(TimelineOf(name)) && isWritten)
            _first.Fail(new SimulationFailure("archive", $"a recovery has written {name}, while the first cluster was writing there"));
    }
}
