using System.Collections.Concurrent;
using Etcd.Protocol.Hosting;

namespace Etcd.Configuration.Rollouts;

/// <summary>Counts a host's elections, schedules and partitions. Its registrations bound their names.</summary>
internal sealed class WorkSignals : IWorkObserver
{
    private readonly ConcurrentDictionary<string, int> _running = new();

    public EtcdRolloutSignals Results { get; } = new() { NamesMax = int.MaxValue };

    /// <summary>How many services of each run now.</summary>
    public Dictionary<string, int> ReadRunning() => new(_running);

    public void OnRunning(string work, int change) => _running.AddOrUpdate(work, change, (_, count) => count + change);

    public void OnResult(string work, bool succeeded) => Results.Record(work, succeeded);
}
