using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Recognizes health probe requests, which must not count as traffic. They would make an idle service look tested, and their
/// 503 responses only repeat the result of the health checks. <see cref="HealthCheckService"/> reads its options for each run,
/// so replacing those options detects every request that runs the checks, whatever its path.
/// </summary>
internal sealed class HealthProbeDetector(IOptionsFactory<HealthCheckServiceOptions> factory) : IOptions<HealthCheckServiceOptions>
{
    private static readonly string[] Routes = ["/health", "/healthz", "/alive", "/livez", "/readyz", "/metrics", "/grpc.health.v1.Health"];

    private static readonly string[] Agents =
        ["kube-probe/", "ELB-HealthChecker/", "GoogleHC/", "HealthCheck/", "Edge Health Probe", "Envoy/HC", "Consul Health Check", "Prometheus/"];

    private static readonly ConcurrentDictionary<(Type, string), PropertyInfo?> Properties = new();

    private readonly Lazy<HealthCheckServiceOptions> _options = new(() => factory.Create(Options.DefaultName), LazyThreadSafetyMode.PublicationOnly);

    public HealthCheckServiceOptions Value
    {
        get
        {
            RequestSignals.MarkProbe();
            return _options.Value;
        }
    }

    public static bool IsProbeRoute(string route)
    {
        foreach (string probe in Routes)
        {
            if (route.StartsWith(probe, StringComparison.OrdinalIgnoreCase) && (route.Length == probe.Length || route[probe.Length] == '/'))
                return true;
        }

        return false;
    }

    /// <param name="context">An <c>HttpContext</c>. This package does not depend on ASP.NET Core.</param>
    public static bool HasProbeAgent(object context)
    {
        if (Get(Get(context, "Request"), "Headers") is not IDictionary<string, StringValues> headers || !headers.TryGetValue("User-Agent", out StringValues sent))
            return false;

        string agent = sent.ToString();
        foreach (string probe in Agents)
        {
            if (agent.StartsWith(probe, StringComparison.Ordinal))
                return true;
        }

        return false;
    }

    [UnconditionalSuppressMessage("Trimming", "IL2080", Justification = "Without these public properties, probes are recognized in the other two ways.")]
    private static object? Get(object? from, string name) =>
        from is null ? null : Properties.GetOrAdd((from.GetType(), name), static key => key.Item1.GetProperty(key.Item2))?.GetValue(from);
}
