using Etcd.Server.Archive;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Volumes;

/// <summary>Checks that a second deployment recovers nothing into an archive that the first is writing under the same cluster ID.</summary>
internal sealed class SharedArchiveChecker
{
    private readonly VolumeCluster _first;
    private readonly List<(string Cluster, long At)> _written = [];

    public SharedArchiveChecker(VolumeCluster first, VolumeCluster second)
    {
        _first = first;
        first.OnArchived = name => _written.Add((ClusterOf(name), first.Scheduler.Now));
        second.OnArchived = OnSecond;
    }

    private static string ClusterOf(string name) => name.Split('/') is [_, var root, var timeline, ..] ? $"{root}/{timeline.Split('-')[1]}" : "";

    private void OnSecond(string name)
    {
        // A command cannot know of a writer that was away while it watched. This one has written throughout the last 20 s.
        bool isAnnouncement = Path.GetFileName(name) == Branches.Recovery && _first.Archive.Keys.Count(key => key.EndsWith(Tag(name), StringComparison.Ordinal)) == 1;
        if (isAnnouncement && Enumerable.Range(0, 10).All(i => _written.Exists(
            write => write.Cluster == ClusterOf(name) && (_first.Scheduler.Now - write.At) / (2 * Engine.Scheduler.Second) == i)))
        {
            _first.Fail(new SimulationFailure("archive", $"a recovery has written {name}, while the first cluster was writing there"));
        }

        static string Tag(string name) => $"/lineage-{name.Split('/')[2]}";
    }
}
