using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Tests.Api;
using static Etcd.TestKit.GeneratedPage;

namespace Etcd.Server.Tests.Hosting;

/// <summary>Goal: the reference pages list every flag and metric.</summary>
public sealed class ReferenceTests
{
    [Fact]
    public void The_flags_page_is_current() => Require("flags.md", $"""
        # Server flags

        Each flag can also be set in a [configuration file](../cluster.md), or by a variable: `ETCD_LISTEN_CLIENT_URLS` for
        `--listen-client-urls`. See also the [differences from etcd](flag-differences.md).

        {Of(SupportedFlags.All)}

        ## Accepted without effect

        {Of(IgnoredFlags.All)}

        ## Flags of older etcd versions

        {string.Join(", ", LegacyFlags.All.Select(flag => Code("--" + flag.Name)))}
        """);

    [Fact]
    public async Task The_metrics_page_is_current()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        IEnumerable<string[]> rows =
            from figure in new MetricsPage(host.Member.Api).Collect().Metrics
            where !figure.Name!.StartsWith("process_", StringComparison.Ordinal) && !figure.Name.StartsWith("os_", StringComparison.Ordinal)
            select new[] { Code(figure.Name), figure.Type.ToString().ToLowerInvariant(), Text(figure.Help), Code(figure.Instrument), Code(figure.Unit) };

        Require("metrics.md", $"""
            # Server metrics

            A member serves these at `/metrics`, beside Prometheus' usual `process_*` metrics and, on Linux, `os_fd_used` and `os_fd_limit`.
            A metric without samples is left out. [Monitoring](../monitoring.md) has the alerts and the dashboard.

            The SDK has its own metrics, for [the client](../../Etcd.Client/README.md#telemetry),
            [schedules and partitions](../work.md#monitoring), and [settings](../../Etcd.Configuration/README.md#monitoring).
            The [application alerts](../monitoring.md#application-alerts) use them.

            {Table("Metric | Type | Meaning | OpenTelemetry | Unit", rows.OrderBy(row => row[0], StringComparer.Ordinal))}
            """);
    }

    private static string Of(IEnumerable<Flag<ServerOptions>> flags) =>
        Table("Flag | Default | Meaning", flags.Select(flag => new[] { Code("--" + flag.Name), Code(flag.Default), Text(flag.Help) }));
}
