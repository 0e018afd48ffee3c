using Etcd.Client;
using Etcd.TestKit;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Hosting;

/// <summary>Goal: background work captures no caller's context. Method: one request starts every kind of it, and ends before an outage.</summary>
public sealed class CallerContextTests : HostSuite
{
    private static readonly AsyncLocal<Request?> Current = new(static change => change.CurrentValue?.OnResumed());

    [Fact]
    public async Task Nothing_runs_or_logs_in_the_context_of_a_request_that_has_ended()
    {
        var logged = new FakeLogCollector();
        ILoggerFactory logging = logged.Factory;
        var request = new Request();
        VirtualPort[] ports = [NewPort(), NewPort()];
        (EtcdLock evicted, EtcdLock released) = await Task.Run(() => ServeAsync(request, string.Join(',', ports.Select(static port => port.Url)), logging));
        await PassAsync(1);
        request.HasEnded = true;
        logged.Clear();

        await Client.Kv.PutAsync("config/Color", "red", null, Token);
        await Client.Kv.DeleteAsync(evicted.Key, Token);
        await PassAsync(10);
        Array.ForEach(ports, static port => port.Close());
        await released.DisposeAsync();
        await PassAsync(90);

        Assert.Superset(new HashSet<int> { 5, 41, 60, 61 }, logged.GetSnapshot().Select(static record => record.Id.Id).ToHashSet());
        Assert.All(logged.GetSnapshot(), static record => Assert.Empty(record.Scopes));
        Assert.Empty(request.LateWork);
    }

    private async Task<(EtcdLock, EtcdLock)> ServeAsync(Request request, string urls, ILoggerFactory logging)
    {
        Current.Value = request;
        using IDisposable? scope = logging.CreateLogger("app").BeginScope("request 1");
        var options = EtcdClientOptions.Parse($"Endpoints={urls};EndpointSyncInterval=1000");
        options.TimeProvider = Time;
        EtcdClient client = Keep(new EtcdClient(options, logging));
        EtcdLocks locks = Keep(new EtcdLocks(client));
        Keep(await client.Watch.StartAsync("watched", cancellationToken: Token));
        Keep(await EtcdCache.StartAsync(client, EtcdRange.Prefix("config/"), Token));
        Keep(new RegisteredSource(source =>
        {
            (source.ConnectionString, source.TimeProvider, source.LoggerFactory) = (urls, Time, logging);
            (source.ReloadOnChange, source.ReportAs) = (true, "Orders");
            source.AddPrefix("config/");
        }));
        return (await locks.AcquireAsync("evicted", Token), await locks.AcquireAsync("released", Token));
    }

    private sealed class Request
    {
        public bool HasEnded { get; set; }

        public List<string> LateWork { get; } = [];

        public void OnResumed()
        {
            if (HasEnded)
                LateWork.Add(Environment.StackTrace);
        }
    }
}
