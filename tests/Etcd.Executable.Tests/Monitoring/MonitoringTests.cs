using System.Text.Json;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Monitoring;

/// <summary>
/// Goal: Prometheus takes the files in docs/monitoring, each alert fires when it should and only then, and every query of the dashboard can be read.
/// Method: Prometheus' own checker.
/// </summary>
[Needs("promtool")]
public sealed class MonitoringTests
{
    private static readonly string Folder = Path.Combine(Repository.Root, "docs/monitoring");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("check", "config", "prometheus.yml")]
    [InlineData("test", "rules", "etcd-alerts.test.yml")]
    [InlineData("test", "rules", "application-alerts.test.yml")]
    public async Task Promtool_accepts_the_alert_rules(params string[] command)
    {
        CommandResult result = await RunAsync(command);
        Assert.True(result.ExitCode == 0, result.Output);
        Assert.Contains("SUCCESS", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Prometheus_understands_the_queries_of_the_dashboard()
    {
        using var dashboard = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "etcd-dashboard.json"), Token));
        string[] queries =
        [
            .. from panel in dashboard.RootElement.GetProperty("panels").EnumerateArray()
               where panel.TryGetProperty("targets", out _)
               from target in panel.GetProperty("targets").EnumerateArray()
               select target.GetProperty("expr").GetString()!.Replace("$__rate_interval", "1m", StringComparison.Ordinal),
        ];
        Assert.True(queries.Length > 20);
        using var folder = new TempFolder();
        // The checker reads queries as rules only. JSON is YAML, too.
        var rules = new { groups = new[] { new { name = "dashboard", rules = queries.Select((expr, i) => new { record = $"panel:{i}", expr }) } } };
        await File.WriteAllTextAsync(folder.File("queries.yml"), JsonSerializer.Serialize(rules), Token);

        CommandResult result = await RunAsync("check", "rules", folder.File("queries.yml"));

        Assert.True(result.ExitCode == 0, result.Output);
        Assert.Contains($"{queries.Length} rules found", result.Output, StringComparison.Ordinal);
    }

    private static Task<CommandResult> RunAsync(params string[] command) =>
        CapturedProcess.RunAsync("promtool", command, folder: Folder, cancellation: Token);
}
