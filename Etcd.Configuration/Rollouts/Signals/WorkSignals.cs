using System.Collections.Concurrent;
using Etcd.Protocol.Hosting;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Counts the runs and results of a host's elections, schedules and partitions. The number of names is bounded by their
/// registrations.
/// </summary>
internal sealed class WorkSignals : IWorkObserver
{
    private readonly ConcurrentDictionary<string, int> _running = new();

    public EtcdRolloutSignals Results { get; } = new() { NamesMax = int.MaxValue };

    /// <summary>How many services of each election, schedule or partition group are running now.</summary>
    public Dictionary<string, int> ReadRunning() => new(_running);

    public void OnRunning(string work, int change) => _running.AddOrUpdate(work, change, (_, count) => count + change);

    public void OnResult(string work, bool succeeded) => Results.Record(work, succeeded);
}
