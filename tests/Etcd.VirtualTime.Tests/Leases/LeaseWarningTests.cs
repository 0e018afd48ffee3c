using Etcd.Client;
using Etcd.TestKit;
using Etcd.VirtualTime.Tests.Hosting;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Leases;

/// <summary>Goal: only a lease that the application still wanted is logged as lost.</summary>
public sealed class LeaseWarningTests : HostSuite
{
    private readonly FakeLogCollector _logged = new();

    [Fact]
    public async Task A_provider_that_reports_its_status_stops_without_a_warning()
    {
        var host = new RegisteredSource(source =>
        {
            (source.ConnectionString, source.TimeProvider, source.LoggerFactory) = (Url, Time, _logged.Factory);
            (source.ReloadOnChange, source.ReportAs) = (true, "Orders");
            source.AddPrefix("config/");
        });
        await UntilKeysAsync("config-status/", 1);

        await host.DisposeAsync();

        Assert.Empty(_logged.Warnings);
    }

    [Fact]
    public async Task A_host_with_work_of_every_kind_stops_without_a_warning()
    {
        EtcdClient client = NewLoggingClient(Url);
        App app = await StartAsync("orders", static services => AddAll(services, "work"), client);
        await UntilAsync(() => app is { Terms.Count: 1, Partitions.Count: 4, Runs.Count: > 0 });

        await app.Host.StopAsync(Token);
        await client.DisposeAsync();

        Assert.Empty(_logged.Warnings.Concat(app.Logged.Warnings));
    }

    [Fact]
    public async Task Disposing_of_the_client_ends_its_sessions_without_a_warning()
    {
        EtcdClient client = NewLoggingClient(Url);
        EtcdSession session = await NewSessionAsync(client);

        await client.DisposeAsync();

        await FiresAsync(session.LostToken);
        Assert.Empty(_logged.Warnings);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task An_expired_session_is_logged_unless_it_was_orphaned(bool isOrphan, int warnings)
    {
        VirtualPort port = NewPort();
        EtcdSession session = await NewSessionAsync(NewLoggingClient(port.Url));
        if (isOrphan)
            session.Orphan();
        else
            port.Close();

        await PassAsync(61);

        Assert.True(session.LostToken.IsCancellationRequested);
        Assert.Equal(warnings, _logged.Warnings.Count(static line => line.Contains("is lost", StringComparison.Ordinal)));
    }

    private EtcdClient NewLoggingClient(string url) => Keep(new EtcdClient(new() { Endpoints = { url }, TimeProvider = Time }, _logged.Factory));
}
