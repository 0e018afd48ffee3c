using Etcd.Server.Lifecycle;

namespace Etcd.Server.Api.Metrics;

/// <summary>The page at /metrics: the metrics of a member and of its process. They are collected on request only.</summary>
internal sealed class MetricsPage(ApiContext api)
{
    public string Write() => Collect().ToString();

    /// <summary>The page of a process whose member is not running.</summary>
    public static string WriteIdle(MemberState state, (long Revision, long LastWrite)? withdrawn = null) =>
        Collect(MemberStateFigures.Idle(state, withdrawn)).ToString();

    internal MetricText Collect() => Collect(new MemberFigures(api) { HidesCallers = api.Metrics.HidesCallers }.All);

    private static MetricText Collect(IEnumerable<Figure> figures)
    {
        var text = new MetricText();
        foreach (Figure figure in figures)
            text.Write(figure);

        ProcessMetrics.Write(text);
        return text;
    }
}
