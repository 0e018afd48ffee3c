using Etcd.Server.Api.Metrics;
using Etcd.Testing;
using static Etcd.Reference.Markdown;

namespace Etcd.Reference;

/// <summary>The server's metrics, from the catalog of a running member.</summary>
internal static class MetricTable
{
    public static async Task<string> GenerateAsync()
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync();
        IEnumerable<Metric> metrics = new MetricCatalog(server.ReachableMember!.Api).All
            .Where(static metric => metric.Name is not null)
            .OrderBy(static metric => metric.Name, StringComparer.Ordinal);
        return Table(["Metric", "Type", "Meaning", "OpenTelemetry", "Unit"], metrics.Select(Row));
    }

    private static string[] Row(Metric metric) =>
        [Code(metric.Name), metric.Type.ToString().ToLowerInvariant(), Text(metric.Help), Code(metric.Instrument), Code(metric.Unit)];
}
