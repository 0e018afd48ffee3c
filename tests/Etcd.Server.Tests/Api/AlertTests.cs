using System.Text.RegularExpressions;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Lifecycle;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: each alert is tested and documented, and selects labels that members export. <see cref="MetricsTests"/> checks the metrics' names,
/// and the interoperability tests run promtool.
/// </summary>
public sealed partial class AlertTests
{
    private static readonly string Rules = Read("monitoring/etcd-alerts.yml");

    [Theory]
    [InlineData("troubleshooting.md", @"^### (Etcd\w+)\n\n[^#\n]")]
    [InlineData("monitoring.md", @"^\| \[`(Etcd\w+)`\]\(troubleshooting\.md#(?i:\1)\)")]
    [InlineData("monitoring/etcd-alerts.test.yml", @"alertname: (\w+)\n.*eval_time.*\n.*exp_alerts:\n")]
    public void Each_alert_has_a_section_a_row_and_a_test_in_which_it_fires(string file, string pattern)
    {
        string[] alerts = Names(Rules, @"- alert: (\w+)");

        Assert.NotEmpty(alerts);
        Assert.Equal(alerts, Names(Read(file), pattern));
    }

    [Fact]
    public void No_alert_merges_clusters()
    {
        string[] groupings = Names(Rules, @"\b(?:by|on) \(([^)]+)\)");

        Assert.NotEmpty(groupings);
        Assert.All(groupings, static labels => Assert.StartsWith("job, namespace, cluster", labels, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Alerts_select_label_values_that_a_member_exports()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var maintenance = new Maintenance.MaintenanceClient(host.Channel);
        foreach (AlarmType alarm in new[] { AlarmType.Nospace, AlarmType.Corrupt })
        {
            var raise = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, MemberID = 1, Alarm = alarm };
            await maintenance.AlarmAsync(raise, cancellationToken: TestContext.Current.CancellationToken);
        }

        host.Member.Api.Metrics.ArchiveConflict = static () => 1;
        string pages = new MetricsPage(host.Member.Api).Write() + string.Concat(
            Enum.GetValues<MemberState>().Select(static state => MetricsPage.WriteIdle(state)));
        string[] selected =
        [
            .. from match in Selector().Matches(Rules)
               from value in match.Groups["values"].Value.Split('|')
               select $"\n{match.Groups["metric"]}{{{match.Groups["label"]}=\"{value}\"",
        ];
        Assert.NotEmpty(selected);
        Assert.All(selected, series => Assert.Contains(series, pages, StringComparison.Ordinal));
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(Repository.Root, "docs", file)).ReplaceLineEndings("\n");

    private static string[] Names(string text, string pattern) =>
        [.. Regex.Matches(text, pattern, RegexOptions.Multiline).Select(static m => m.Groups[1].Value).Distinct().Order(StringComparer.Ordinal)];

    [GeneratedRegex("""(?<metric>etcd_\w+)\{(?<label>\w+)[=!]~?"(?<values>[^"]+)"\}""")]
    private static partial Regex Selector();
}
