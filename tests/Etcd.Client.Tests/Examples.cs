using System.Text.Json.Serialization;
using Etcd.Client.Hosting;
using Etcd.DistributedLock;
using Etcd.Protocol.Errors;
using Grpc.Core;
using Grpc.Net.Client;
using Grpc.Net.Client.Balancer;
using Medallion.Threading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Tests;

/// <summary>The READMEs' code, word for word, so that it compiles. <see cref="ReadmeTests"/> compares them.</summary>
internal static partial class Examples
{
    public static async Task ConnectAsync()
    {
        await using var client = new EtcdClient("http://localhost:2379");
        await client.Kv.PutAsync("greeting", "hello");
        EtcdKeyValue? greeting = await client.Kv.GetAsync("greeting");
        Console.WriteLine(greeting?.Value);
    }

    public static async Task ConfigureAsync(ILoggerFactory loggerFactory)
    {
        await using var byString = new EtcdClient("Endpoints=http://a:2379,http://b:2379;Username=app;Password=secret;Namespace=app/");
        var options = new EtcdClientOptions
        {
            Endpoints = { "https://a:2379", "https://b:2379" },
            Tls = new EtcdTlsOptions { CaFile = "ca.pem", CertFile = "client.pem", KeyFile = "client.key" },
            Timeout = TimeSpan.FromSeconds(5),
        };
        await using var byOptions = new EtcdClient(options, loggerFactory);
    }

    public static async Task KeysAsync(IEtcdClient client)
    {
        await client.Kv.PutAsync("config/color", "blue", new EtcdPutOptions { ReturnPrevious = true });
        await client.PutWithTtlAsync("invitations/7", "ann", TimeSpan.FromMinutes(10));
        await client.Kv.PutJsonAsync("config/window", new Window(800, 600), AppJson.Default.Window);
        Window? window = await client.Kv.GetJsonAsync("config/window", AppJson.Default.Window);

        // Any number of keys, in pages that are all read at one revision.
        await foreach (EtcdKeyValue item in client.Kv.ListAsync(EtcdRange.Prefix("config/")))
            Console.WriteLine($"{item.Key} = {item.Value} since revision {item.ModRevision}");
        Console.WriteLine(window);
    }

    public static async Task TransactAsync(IEtcdClient client)
    {
        var take = EtcdOp.Put("jobs/7", "mine");
        var owner = EtcdOp.Get("jobs/7");
        EtcdTxnResult result = await client.Kv.CommitAsync(
            new EtcdTxn().If(EtcdCompare.NotExists("jobs/7")).Then(take).Else(owner));
        Console.WriteLine(result.Succeeded
            ? $"ours since revision {result.ResultOf(take).Revision}"
            : $"taken by {result.ResultOf(owner).Items[0].Value}");
    }

    public static async Task WatchAsync(IEtcdClient client, CancellationToken stopping)
    {
        await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(EtcdRange.Prefix("config/"), cancellationToken: stopping))
        {
            foreach (EtcdWatchEvent change in batch.Events)
                Console.WriteLine($"revision {batch.Revision}: {change.Type} {change.Key}");
        }
    }

    public static async Task CopyAsync(IEtcdClient client, CancellationToken stopping)
    {
        var known = new Dictionary<EtcdKey, EtcdValue>();
        await foreach (EtcdWatchBatch batch in client.Watch.GetThenWatchAsync(EtcdRange.Prefix("config/"), cancellationToken: stopping))
        {
            if (batch.StartsSnapshot)
                known.Clear();
            foreach (EtcdWatchEvent change in batch.Events)
            {
                if (change.Type == EtcdEventType.Put)
                    known[change.Key] = change.Value;
                else
                    known.Remove(change.Key);
            }
        }
    }

    public static async Task HoldAsync(IEtcdClient client, CancellationToken stopping)
    {
        await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(10), stopping);
        await client.Kv.PutAsync("workers/1", "here", new EtcdPutOptions { Lease = session.LeaseId }, stopping);
        await WorkAsync(session.LostToken);
    }

    public static async Task FailAsync(IEtcdClient client)
    {
        try
        {
            await client.Kv.PutAsync("greeting", "hello", new EtcdPutOptions { Timeout = TimeSpan.FromSeconds(2) });
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.NoSpace)
        {
            Console.WriteLine("The quota is used up.");
        }
        catch (EtcdException e) when (e.OutcomeUnknown)
        {
            Console.WriteLine("The put may have been applied: check before retrying.");
        }
    }

    public static async Task SeparateAsync(IEtcdClient client)
    {
        IEtcdClient tenant = client.WithNamespace("tenants/7/");
        await tenant.Kv.PutAsync("color", "blue"); // tenants/7/color
    }

    public static async Task LockAsync(IEtcdClient client, IEtcdLocks locks, CancellationToken stopping)
    {
        await using EtcdLock held = await locks.AcquireAsync("report", stopping);
        await WorkAsync(held.LostToken);

        // The store itself refuses the write of a process that no longer holds the lock.
        await client.Kv.CommitAsync(new EtcdTxn().If(held.StillHeld).Then(EtcdOp.Put("report", "done")), cancellationToken: stopping);
    }

    public static void ProtectData(IServiceCollection services)
    {
        services.AddEtcdClient("http://localhost:2379");
        services.AddDataProtection().SetApplicationName("shop").PersistKeysToEtcd();
    }

    public static void ProtectDataElsewhere(IServiceCollection services)
    {
        services.AddKeyedEtcdClient("secrets", "http://secrets:2379");
        services.AddDataProtection()
            .SetApplicationName("shop")
            .PersistKeysToEtcd(provider => provider.GetRequiredKeyedService<IEtcdClient>("secrets"), "shop/keys/");
    }

    public static void AddProviders(IServiceCollection services)
    {
        services.AddEtcdClient("http://localhost:2379");
        services.AddEtcdDistributedLock();
    }

    public static async Task ProvideAsync(IDistributedLockProvider provider, CancellationToken stopping)
    {
        await using (await provider.AcquireLockAsync("report", cancellationToken: stopping))
            await WriteReportAsync();

        await using IDistributedSynchronizationHandle? handle = await provider.TryAcquireLockAsync("cleanup", TimeSpan.FromSeconds(5), stopping);
        if (handle is not null)
            await CleanUpAsync(handle.HandleLostToken);
    }

    public static async Task ProvideAloneAsync()
    {
        await using var client = new EtcdClient("http://localhost:2379");
        await using var locks = new EtcdLocks(client);
        var provider = new EtcdDistributedSynchronizationProvider(locks);
        await provider.CreateLock("report").AcquireAsync();
    }

    public static async Task LeadAsync(EtcdSession session, CancellationToken stopping)
    {
        var election = new EtcdElection(session, "elections/scheduler");
        await using EtcdLeadership leadership = await election.CampaignAsync("host-1", stopping);
        await leadership.ProclaimAsync("host-1, ready", stopping);
        await WorkAsync(leadership.LostToken);
    }

    public static async Task TransferAsync(IEtcdClient client)
    {
        await client.Kv.RunStmAsync(async stm =>
        {
            int from = Number(await stm.GetAsync("accounts/a"));
            int to = Number(await stm.GetAsync("accounts/b"));
            stm.Put("accounts/a", $"{from - 10}");
            stm.Put("accounts/b", $"{to + 10}");
        });
    }

    public static async Task QueueAsync(IEtcdClient client, CancellationToken stopping)
    {
        var jobs = new EtcdQueue(client, "queues/pictures");
        await jobs.EnqueueAsync("resize picture 7", stopping);
        EtcdKeyValue job = await jobs.DequeueAsync(stopping);
        Console.WriteLine(job);
    }

    public static async Task CacheAsync(IEtcdClient client, CancellationToken stopping)
    {
        await using EtcdCache cache = await EtcdCache.StartAsync(client, EtcdRange.Prefix("config/"), stopping);
        EtcdKeyValue? color = cache.Get("config/color"); // no request
        EtcdCacheView latest = await cache.GetLatestAsync(stopping); // includes every acknowledged write
        Console.WriteLine($"{color} of {latest.Count}");
    }

    public static async Task WatchCacheAsync(EtcdCache cache, CancellationToken stopping)
    {
        var changes = new EtcdCacheWatchOptions { StartRevision = cache.Current.Revision + 1 };
        await foreach (EtcdWatchBatch batch in cache.WatchAsync(EtcdRange.Prefix("config/web/"), changes, stopping))
            Console.WriteLine($"{batch.Revision}: {batch.Events.Count} changes");
    }

    public static async Task OrderAsync(IEtcdClient client)
    {
        IEtcdKv ordered = client.Kv.WithOrdering();
        EtcdKeyValue? color = await ordered.GetAsync("config/color", new EtcdGetOptions { Serializable = true });
        Console.WriteLine(color);
    }

    public static async Task ChangeAsync(IEtcdClient client)
    {
        EtcdKeyValue? pod = await client.Kv.GetAsync("pods/web");
        EtcdOptimisticResult put = await client.Kv.OptimisticPutAsync("pods/web", "running", pod?.ModRevision ?? 0);
        Console.WriteLine(put.Succeeded ? $"changed at revision {put.Revision}" : "somebody else was faster");
    }

    public static async Task<EtcdRollbackResult> RollBackAsync(IEtcdClient client)
    {
        EtcdRollbackResult result = await client.RollbackAsync(
            EtcdRange.Prefix("config/"), EtcdPointInTime.Ago(TimeSpan.FromMinutes(10)), new EtcdRollbackOptions { KeepLeases = true });
        return result;
    }

    public static async Task RestoreAsync(IEtcdClient client, CancellationToken stopping)
    {
        await using FileStream backup = File.OpenRead("backup.db");
        await using EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(backup, cancellationToken: stopping);
        EtcdRestoreResult restored = await prepared.SwitchAsync(cancellationToken: stopping);
        Console.WriteLine($"{prepared.KeyCount} keys are back; revision {restored.ReplacedRevision} was the last one before");
    }

    public static async Task ServeAsync(IEtcdClient client, EtcdSession session, CancellationToken stopping)
    {
        var orders = new EtcdEndpointManager(client, "services/orders");
        await orders.AddAsync("host-1", new EtcdServiceEndpoint("10.0.0.7:8080"), session.LeaseId, stopping);
        await foreach (EtcdEndpointSet now in orders.FollowAsync(stopping))
            Console.WriteLine(string.Join(", ", now.Endpoints.Values.Select(endpoint => endpoint.Address)));
    }

    public static void Resolve(IEtcdClient client, IServiceCollection services)
    {
        services.AddSingleton<ResolverFactory>(new EtcdResolverFactory(client));
        using var channel = GrpcChannel.ForAddress("etcd:///services/orders", new GrpcChannelOptions
        {
            ServiceProvider = services.BuildServiceProvider(),
            Credentials = ChannelCredentials.Insecure,
        });
    }

    public static void Discover(WebApplicationBuilder builder)
    {
        builder.Services.AddEtcdServiceRegistration("orders");

        builder.Services.AddServiceDiscovery().AddEtcdServiceEndpointProvider();
        builder.Services.AddHttpClient("orders", http => http.BaseAddress = new Uri("http://orders")).AddServiceDiscovery();
    }

    public static void Register(IServiceCollection services)
    {
        services.AddEtcdClient("http://localhost:2379");
        services.AddKeyedEtcdClient("orders", options => options.Endpoints.Add("http://orders:2379"));
    }

    public static void Host(WebApplicationBuilder builder)
    {
        builder.AddEtcdClient("etcd");
        WebApplication app = builder.Build();
        app.MapGet("/color", async (IEtcdClient etcd) => (await etcd.Kv.GetAsync("config/color"))?.Value.ToString());
    }

    public static void Configure(WebApplicationBuilder builder)
    {
        builder.AddEtcdClient(
            "etcd",
            settings => settings.DisableHealthChecks = true,
            options => options.Timeout = TimeSpan.FromSeconds(3));
        builder.AddKeyedEtcdClient("orders");
        builder.AddKeyedEtcdClient("stock");
        builder.Services.AddEtcdLeaderElection("elections/[service]/scheduler").AddHostedService<Scheduler>();
        builder.Services.AddEtcdLeaderElection("elections/[service]/reports", election => election.TimeToLive = TimeSpan.FromSeconds(30));
    }

    private static int Number(EtcdValue? value) => int.Parse(value.ToString()!, System.Globalization.CultureInfo.InvariantCulture);

    private static Task WriteReportAsync() => Task.CompletedTask;

    private static Task CleanUpAsync(CancellationToken lost) => WorkAsync(lost);

    private static Task WorkAsync(CancellationToken lost) => Task.Delay(Timeout.Infinite, lost);

    internal sealed class Reporter(IEtcdClient etcd) : ILeaderService
    {
        public async Task RunAsync(EtcdLeadership leadership, CancellationToken stoppingToken)
        {
            // Written only if no other has led since.
            await etcd.Kv.CommitAsync(
                new EtcdTxn().If(leadership.StillHeld).Then(EtcdOp.Put("report", "done")), cancellationToken: stoppingToken);
        }
    }

    internal sealed class Scheduler : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => WorkAsync(stoppingToken);
    }

    internal sealed record Window(int Width, int Height);

    [JsonSerializable(typeof(Window))]
    internal sealed partial class AppJson : JsonSerializerContext;
}
