using Etcd.Reference;

namespace Etcd.Documentation.Tests;

/// <summary>Goal: the site's generated tables have the names, defaults and descriptions of the code.</summary>
public sealed class GeneratedReferenceTests
{
    [Fact]
    public void A_flag_is_listed_with_its_default() =>
        Assert.Contains("| `--heartbeat-interval` | `100` | ", FlagTables.Generate(), StringComparison.Ordinal);

    [Fact]
    public async Task A_metric_is_listed_with_its_type() =>
        Assert.Contains("| `etcd_server_has_leader` | gauge | ", await MetricTable.GenerateAsync(), StringComparison.Ordinal);

    [Fact]
    public void Every_option_is_listed_with_a_description()
    {
        string tables = OptionTables.Generate();

        Assert.All(
            (string[])["## EtcdClientOptions", "## EtcdScheduleOptions", "## EtcdConfigurationSource", "## EtcdRolloutOptions", "`PasswordFile`, "],
            expected => Assert.Contains(expected, tables, StringComparison.Ordinal));
        Assert.DoesNotContain(tables.Split('\n'), static row => row.EndsWith("|  |", StringComparison.Ordinal));
    }
}
