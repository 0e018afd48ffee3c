using System.Collections.Concurrent;
using Etcd.Server.Primitives;

namespace Etcd.Server.Api.Metrics;

/// <summary>Results of HTTP health checks. Thread-safe.</summary>
internal sealed class HealthMetrics
{
    private readonly ConcurrentDictionary<(string Type, string Name), bool> _last = new();
    private readonly ConcurrentDictionary<(string Type, string Name, bool Succeeded), long> _checks = new();

    /// <summary>etcd_server_health_success.</summary>
    public AtomicCounter Successes { get; } = new();

    /// <summary>etcd_server_health_failures.</summary>
    public AtomicCounter Failures { get; } = new();

    /// <summary>etcd_server_healthcheck.</summary>
    internal IEnumerable<KeyValuePair<(string Type, string Name), bool>> Last => _last;

    /// <summary>etcd_server_healthchecks_total.</summary>
    internal IEnumerable<KeyValuePair<(string Type, string Name, bool Succeeded), long>> Checks => _checks;

    /// <summary>Counts a response to GET /health.</summary>
    internal void CountHealth(bool isHealthy) => (isHealthy ? Successes : Failures).Add();

    /// <summary>Counts one check of /livez or /readyz.</summary>
    internal void CountCheck(string type, string name, bool succeeded)
    {
        _last[(type, name)] = succeeded;
        _checks.AddOrUpdate((type, name, succeeded), 1, static (_, count) => count + 1);
    }
}
