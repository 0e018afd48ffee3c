using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Etcd.Client;
using Etcd.Configuration.Tests.Suites;
using Etcd.Configuration.Tests.Validation;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Etcd.Configuration.Tests.Reporting;

/// <summary>Goal: for as long as an instance runs, etcd holds the revision that it uses, or why it rejected one.</summary>
public sealed class StatusReportTests(ConfigurationServerFixture etcd) : ConfigurationSuite, IClassFixture<ConfigurationServerFixture>
{
    private static readonly EtcdRange Reports = EtcdRange.Prefix("config-status/orders/");

    protected override string Url => etcd.Url;

    [Fact]
    public async Task An_instance_reports_applied_and_rejected_revisions_until_it_stops()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = "orders" });
        builder.AddEtcdConfiguration(
            "etcd",
            settings => (settings.ConnectionString, settings.Prefixes, settings.UseLayers, settings.ReportStatus) = (Url, [Prefix], true, true),
            source => source.InstanceName = "one");
        builder.Services.AddOptions<ValidationTests.ShopOptions>().BindConfiguration("Shop").ValidateDataAnnotations().ValidateOnStart();
        using IHost host = builder.Build();
        await host.StartAsync(Token);

        await PutAsync("common/Shop/Limit", "5");
        long same = await PutAsync("orders/Shop/Limit", "5");
        await ReportAsync("revision", same);
        EtcdInstanceReport applied = Assert.Single((await new EtcdSettingsStore(Client, Prefix).GetRolloutAsync(Token)).Applied);
        Assert.Equal(("orders", "one", same), (applied.Service, applied.Instance, applied.Revision));
        Assert.Equal([Prefix + "common/", Prefix + "Production/", Prefix + "orders/", Prefix + "orders@Production/"], applied.Layers);

        EtcdKeyValue rejected = await ReportAsync("rejectedRevision", await PutAsync("orders/Shop/Limit", "500"));
        Assert.Equal(same, (long?)Read(rejected, "revision"));
        Assert.Contains("between 1 and 100", (string?)Read(rejected, "reason"), StringComparison.Ordinal);

        await Client.Leases.RevokeAsync(rejected.Lease, null, Token);
        Assert.Null(Read(await ReportAsync("revision", await PutAsync("orders/Shop/Limit", "5")), "reason"));

        await host.StopAsync(Token);
        await UntilAsync(async () => await Client.Kv.CountAsync(Reports, null, Token) == 0);
    }

    [Fact]
    public async Task Reports_and_history_are_neither_settings_nor_a_reason_to_report_again()
    {
        await PutAsync("config@history/1", "old");
        var parsed = new ConcurrentQueue<string>();
        IEnumerable<KeyValuePair<string, string?>> Parse(EtcdKeyValue item)
        {
            parsed.Enqueue(item.Value.ToString());
            return [];
        }

        EtcdKeySelection all = EtcdKeySelection.Prefix("") with { Parser = Parse };
        Follow(source => (source.Selections, source.ReportAs) = ([all], "orders"), $"Endpoints={Url};Namespace={Prefix}");

        await ReportAsync("revision", await PutAsync("Count", "1"), Client.WithNamespace(Prefix));
        await ReportAsync("revision", await PutAsync("Count", "2"), Client.WithNamespace(Prefix));

        Assert.Equal(["1", "2"], parsed);
    }

    [Fact]
    public async Task Disposal_gives_up_on_a_revoke_that_gets_no_response()
    {
        FaultProxy proxy = NewProxy();
        IConfigurationRoot root = Follow(source =>
        {
            source.ClientOptions = EtcdClientOptions.Parse($"Endpoints={proxy.Url};Namespace={Prefix}");
            // None of the client's own timeouts ends the call.
            source.ClientOptions.TimeProvider = new FakeTimeProvider();
            (source.ConnectionString, source.ReportAs) = (null, "orders");
        });
        await ReportAsync("revision", 1, Client.WithNamespace(Prefix));
        proxy.Hold(ProxyDirection.ToServer);

        await ProviderOf(root).DisposeAsync().AsTask().WaitAsync(Patience, Token);

        Assert.Equal(1, await Client.WithNamespace(Prefix).Kv.CountAsync(Reports, null, Token));
    }

    private static JsonNode? Read(EtcdKeyValue report, string property) => JsonNode.Parse(report.Value.Span)![property];

    private async Task<EtcdKeyValue> ReportAsync(string property, long revision, IEtcdClient? client = null)
    {
        EtcdKeyValue? report = null;
        await UntilAsync(async () =>
        {
            report = (await (client ?? Client).Kv.GetRangeAsync(Reports, null, Token)).Items.SingleOrDefault();
            return report is not null && (long?)Read(report, property) >= revision;
        });
        return report!;
    }
}
