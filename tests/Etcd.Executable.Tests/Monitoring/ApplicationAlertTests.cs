using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text.RegularExpressions;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Configuration;
using Etcd.Testing;
using Etcd.TestKit;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Executable.Tests.Monitoring;

/// <summary>
/// Goal: the alerts for applications use metrics and labels that the SDK exports, and each is tested and documented. Method: listen to the gauges
/// of a running application. <see cref="MonitoringTests"/> runs promtool.
/// </summary>
public sealed class ApplicationAlertTests
{
    private const string Name = "alerted/";

    private static readonly string Rules = Read("monitoring/application-alerts.yml");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("monitoring.md", @"^\| `(EtcdApp\w+)`")]
    [InlineData("monitoring/application-alerts.test.yml", @"alertname: (\w+)\n.*eval_time.*\n.*exp_alerts:\n")]
    public void Each_alert_has_a_row_and_a_test_in_which_it_fires(string file, string pattern) =>
        Assert.Equal(Find(Rules, @"- alert: (\w+)"), Find(Read(file), pattern));

    [Fact]
    public async Task The_rules_use_what_an_application_exports()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new(), Token);
        await using EtcdClient client = etcd.CreateClient();
        await client.Kv.PutAsync(Name + "a", "1", null, Token);
        using IHost host = await StartAsync(etcd.Url);

        // Each rule groups its metrics by their one label.
        string[] used =
        [
            .. from rule in Rules.Split("- alert:").Skip(1)
               from metric in Find(rule, @"\b(etcd_(?:client|configuration)_\w+)")
               from label in Find(rule, @"by \([^)]*, (\w+)\)")
               select $"{metric}{{{label}}}",
        ];
        await UntilAsync(() => !used.Except(Scrape().Keys).Any(), details: () => string.Join(", ", used.Except(Scrape().Keys)));
        await host.StopAsync(Token);

        await SettingsAreAsync(rejected: 0, stale: 0);
        await client.Kv.PutAsync(Name + "a", "{", null, Token);
        await SettingsAreAsync(rejected: 1, stale: 0);
        await client.Kv.PutAsync(Name + "a", "2", null, Token);
        await SettingsAreAsync(rejected: 0, stale: 0);
        await etcd.StopAsync();
        await SettingsAreAsync(rejected: 0, stale: 1);

        static Task SettingsAreAsync(int rejected, int stale) => UntilAsync(
            () => Scrape() is var now && now["etcd_configuration_rejected{keys}"] == rejected && now["etcd_configuration_stale{keys}"] == stale,
            $"rejected {rejected}, stale {stale}");
    }

    private static async Task<IHost> StartAsync(string url)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddEtcd(source =>
        {
            source.AddPrefix(Name, EtcdValueFormat.Json);
            (source.ConnectionString, source.LoadTimeout, source.ReloadOnChange, source.StaleAfter) = (url, Patience, true, TimeSpan.FromSeconds(1));
        });
        builder.Services.AddEtcdClient(url);
        builder.Services.AddEtcdSchedule<Idle>(Name + "job", TimeSpan.FromDays(1));
        builder.Services.AddEtcdPartitions(Name + "outbox", 2).AddPartitionService<Idle>();
        builder.Services.AddEtcdLeaderElection("elections/" + Name + "leader");
        IHost host = builder.Build();
        await host.StartAsync(Token);
        return host;
    }

    /// <summary>This test's gauges as METRIC{LABEL}, named by OpenTelemetry's "Prometheus and OpenMetrics Compatibility".</summary>
    private static ConcurrentDictionary<string, double> Scrape()
    {
        ConcurrentDictionary<string, double> series = [];
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument is ObservableGauge<int> or ObservableGauge<long> or ObservableGauge<double>
                && instrument.Meter.Name is EtcdTelemetry.MeterName or EtcdConfigurationTelemetry.MeterName)
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<int>((gauge, value, tags, _) => Add(gauge, value, tags));
        listener.SetMeasurementEventCallback<long>((gauge, value, tags, _) => Add(gauge, value, tags));
        listener.SetMeasurementEventCallback<double>((gauge, value, tags, _) => Add(gauge, value, tags));
        listener.Start();
        listener.RecordObservableInstruments();
        return series;

        void Add(Instrument gauge, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
        {
            string unit = gauge.Unit switch { null or ['{', ..] => "", "s" => "_seconds", "1" => "_ratio", _ => "_" + gauge.Unit };
            if (tags is [{ Value: string name } tag] && name.Contains(Name, StringComparison.Ordinal))
                series[$"{gauge.Name}{unit}{{{tag.Key}}}".Replace('.', '_')] = value;
        }
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(Repository.Root, "docs", file)).ReplaceLineEndings("\n");

    private static string[] Find(string text, string pattern)
    {
        MatchCollection matches = Regex.Matches(text, pattern, RegexOptions.Multiline);
        Assert.NotEmpty(matches);
        return [.. matches.Select(static match => match.Groups[1].Value).Distinct().Order(StringComparer.Ordinal)];
    }

    private sealed class Idle : IScheduledJob, IPartitionService
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }
}
