using Etcd.Server.Lifecycle;

namespace Etcd.Server.Api.Metrics;

/// <summary>The page at /metrics: the metrics of a member and of its process. They are collected on request only.</summary>
internal sealed class MetricsPage(ApiContext api)
{
    public string Write() => Collect().ToString();

    /// <summary>The page of a process whose member is not running.</summary>
    public static string WriteIdle(MemberState state, (long Revision, long LastWrite)? withdrawn = null) =>
        Collect(MemberStateMetrics.Idle(state, withdrawn)).ToString();

    internal PrometheusWriter Collect() => Collect(new MetricCatalog(api) { HidesCallers = api.Metrics.HidesCallers ?? api.Auth.IsEnabled }.All);

    private static PrometheusWriter Collect(IEnumerable<Metric> figures)
    {
        var text = new PrometheusWriter();
        foreach (Metric metric in figures)
            text.Write(metric);

        ProcessMetrics.Write(text);
        return text;
    }
}
