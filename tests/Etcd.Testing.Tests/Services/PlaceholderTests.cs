using System.Reflection;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Configuration;
using Etcd.DistributedLock;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Testing.Tests.Services;

/// <summary>
/// Goal: whatever takes a name or a prefix expands <c>[service]</c> or throws, and a key with it is warned of. Method: reflection finds the
/// lookups. Everything that takes a key ends in a request for it, so one case for each kind of request shows the warning.
/// </summary>
public sealed class PlaceholderTests(ServiceUser etcd) : IClassFixture<ServiceUser>
{
    private const string Name = "[service]/r";

    private static readonly Dictionary<string, Func<IEtcdClient, EtcdSession, Task>> Literal = new()
    {
        ["get"] = static async (client, _) => await client.Kv.GetAsync(Name),
        ["put"] = static async (client, _) => await client.Kv.PutAsync("[Service]", ""),
        ["delete"] = static async (client, _) => await client.Kv.DeleteAsync(Name),
        ["list"] = static async (client, _) => await client.Kv.ListAsync(EtcdRange.Prefix(Name)).ToListAsync(),
        ["transaction"] = static async (client, _) => await client.Kv.CommitAsync(new EtcdTxn().Else(EtcdOp.Txn(new EtcdTxn().Then(EtcdOp.Put(Name, ""))))),
        ["watch"] = static async (client, _) => await (await client.Watch.StartAsync(Name)).DisposeAsync(),
        ["mutex"] = static async (_, session) => await new EtcdMutex(session, Name).TryLockAsync(),
        ["read lock"] = static async (_, session) => await new EtcdReadWriteLock(session, Name).TryReadLockAsync(),
        ["semaphore"] = static async (_, session) => await new EtcdSemaphore(session, Name, 1).TryAcquireAsync(),
        ["campaign"] = static async (_, session) => await new EtcdElection(session, "elections/[service]").CampaignAsync("me"),
        ["leader"] = static async (client, _) => await EtcdElection.GetLeaderAsync(client, Name),
        ["queue"] = static async (client, _) => await new EtcdQueue(client, Name).EnqueueAsync("item"),
        ["barrier"] = static async (client, session) => await new EtcdBarrier(client, Name).HoldAsync(session),
        ["inspection"] = static async (client, _) => await new EtcdLockInspector(client).ListAsync(EtcdRange.Prefix("locks/[service]/")),
        ["endpoints"] = static async (client, _) => await new EtcdEndpointManager(client, "services/[service]").FollowAsync().FirstAsync(),
        ["settings"] = static (client, _) => new EtcdSettingsStore(client, "config/[service]/").ExportAsync(),
    };

    private static readonly Dictionary<string, Action<HostApplicationBuilder, string>> Prefixed = new()
    {
        ["namespace"] = static (app, prefix) => app.Services.Configure<EtcdClientOptions>(options => options.Namespace = prefix),
        ["settings"] = static (app, prefix) => app.Configuration.AddEtcd("", prefix, optional: true),
        ["layers"] = static (app, prefix) => new EtcdConfigurationSource().AddLayers(prefix, app.Environment),
        ["setting"] = static (_, prefix) => new EtcdConfigurationSource().AddKey(prefix),
        ["data protection"] = static (app, prefix) => app.Services.AddDataProtection().PersistKeysToEtcd(prefix),
        ["locks"] = static (app, prefix) => app.Services.AddEtcdDistributedLock(prefix: prefix),
        ["registration"] = static (app, prefix) => app.Services.AddEtcdServiceRegistration(prefix),
        ["registrations"] = static (app, prefix) => app.Services.AddEtcdServiceRegistration("a", options => options.Prefix = prefix),
        ["discovery"] = static (app, prefix) => app.Services.AddEtcdServiceEndpointProvider(options => options.Prefix = prefix),
    };

    public static TheoryData<string> Prefixes => [.. Prefixed.Keys];

    public static TheoryData<string> Calls => [.. Literal.Keys];

    public static TheoryData<string> Lookups => [.. LookupMethods.Select(static method => method.Name)];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static IEnumerable<MethodInfo> LookupMethods =>
        from package in (Type[])[typeof(IEtcdClient), typeof(IEtcdSchedule), typeof(EtcdSettingsStore), typeof(EtcdDistributedSynchronizationProvider)]
        from type in package.Assembly.GetExportedTypes()
        from method in type.GetMethods(BindingFlags.Public | BindingFlags.Static)
        where method.GetParameters() is [var first, var second, ..] && first.ParameterType == typeof(IEtcdClient) && second.ParameterType == typeof(string)
        select method;

    [Theory]
    [MemberData(nameof(Lookups))]
    public async Task A_lookup_explains_that_it_does_not_expand_the_placeholder(string lookup)
    {
        await using var service = new EtcdClient(etcd.ConnectionString);

        foreach (IEtcdClient client in (IEtcdClient[])[etcd.Root, service])
        {
            EtcdException error = await Assert.ThrowsAnyAsync<EtcdException>(() => LookUpAsync(lookup, client, "[service]/absent"));
            Assert.Contains("does not expand [service]", error.Message, StringComparison.Ordinal);
        }

        Assert.True(await LookUpAsync(lookup, etcd.Root, "[[service]]/absent") is null or false);
    }

    [Theory]
    [MemberData(nameof(Lookups))]
    [Trait("Category", "CI")]
    public async Task A_lookup_finds_a_name_that_contains_the_placeholder_literally(string lookup)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        string written = $"[[service]]/{lookup}";
        builder.Services.AddEtcdClient(etcd.Server.ConnectionString).AddEtcdSchedule<Job>(written, "@yearly");
        builder.Services.AddEtcdPartitions(written, 1).AddPartitionService<Job>();
        builder.Services.AddEtcdLeaderElection(written);
        using IHost host = builder.Build();
        IEtcdSchedule schedule = host.Services.GetRequiredKeyedService<IEtcdSchedule>(written);
        IEtcdPartitions partitions = host.Services.GetRequiredKeyedService<IEtcdPartitions>(written);
        Assert.Null(await schedule.GetStatusAsync(Cancel));
        Assert.Null(await partitions.GetStatusAsync(Cancel));

        await host.StartAsync(Cancel);
        await UntilAsync(async () => await LookUpAsync(lookup, etcd.Root, written) is not (null or false));

        Assert.True(await LookUpAsync(lookup, etcd.Root, schedule.Name) is not (null or false));
        await host.StopAsync(Cancel);
    }

    [Theory]
    [MemberData(nameof(Calls))]
    [Trait("Category", "CI")]
    public async Task A_key_with_the_placeholder_is_warned_of_once(string call)
    {
        await using ServiceProvider services = new ServiceCollection().AddFakeLogging().AddEtcdClient(etcd.Server.ConnectionString).BuildServiceProvider();
        IEtcdClient client = services.GetRequiredService<IEtcdClient>();
        await using EtcdSession session = await client.Leases.CreateSessionAsync(Patience, Cancel);
        await client.Kv.GetAsync("[services]/[", null, Cancel);
        Assert.Equal(0, WarningsOf(services));

        await Literal[call](client, session);
        Assert.Equal(1, WarningsOf(services));

        await client.Kv.GetAsync(Name, null, Cancel);
        Assert.Equal(1, WarningsOf(services));
    }

    [Theory]
    [MemberData(nameof(Prefixes))]
    public async Task A_prefix_with_the_placeholder_is_refused_at_startup(string place)
    {
        Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartAndStopAsync("[service]/"));

        Assert.Contains("[[service]]", refusal.Message, StringComparison.Ordinal);
        await StartAndStopAsync("[[service]]/");

        async Task StartAndStopAsync(string prefix)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
            builder.Services.AddEtcdClient(etcd.Server.ConnectionString);
            Prefixed[place](builder, prefix);
            using IHost host = builder.Build();
            await host.StartAsync(Cancel);
            await host.StopAsync(Cancel);
        }
    }

    [Fact]
    public async Task A_view_and_locks_without_a_service_name_refuse_the_placeholder()
    {
        await using var locks = new EtcdLocks(etcd.Root);
        Func<Task>[] calls =
        [
            async () => await etcd.Root.WithNamespace(Name).Kv.GetAsync("a", null, Cancel),
            async () => await locks.AcquireAsync(Name, Cancel),
            async () => await locks.AcquireReadAsync(Name, Cancel),
            async () => await locks.AcquireSemaphoreAsync(Name, 1, Cancel),
        ];

        foreach (Func<Task> call in calls)
            Assert.Contains("'[[service]]/r'", (await Assert.ThrowsAsync<ArgumentException>(call)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_escaped_prefix_reaches_the_keys_below_the_literal_placeholder()
    {
        const string Escaped = "kept/[[service]]/";
        await etcd.Root.Kv.PutAsync("kept/[service]/color", "blue", null, Cancel);
        await using var client = new EtcdClient($"{etcd.Server.ConnectionString};Namespace={Escaped}");
        using var settings = new ConfigurationManager();
        settings.AddEtcd(etcd.Server.ConnectionString, Escaped);
        IServiceCollection services = new ServiceCollection().AddDataProtection().PersistKeysToEtcd(_ => etcd.Root, Escaped + "keys/").Services;
        await using ServiceProvider provider = services.BuildServiceProvider();

        provider.GetDataProtector("purpose").Protect("text");

        Assert.Equal("blue", settings["color"]);
        Assert.NotNull(await client.Kv.GetAsync("color", null, Cancel));
        Assert.NotNull(await etcd.Root.WithNamespace(Escaped).Kv.GetAsync("color", null, Cancel));
        Assert.Equal(1, await etcd.Root.Kv.CountAsync(EtcdRange.Prefix("kept/[service]/keys/"), null, Cancel));
    }

    private static int WarningsOf(IServiceProvider services) => services.GetFakeLogCollector().GetSnapshot()
        .Count(static record => record is { Level: LogLevel.Warning, Id.Name: "PlaceholderInKey" });

    private static async Task<object?> LookUpAsync(string lookup, IEtcdClient client, string name)
    {
        MethodInfo method = LookupMethods.Single(method => method.Name == lookup);
        object call = method.Invoke(null, [client, name, .. method.GetParameters().Skip(2).Select(static _ => (object?)null)])!;
        var task = (Task)call.GetType().GetMethod(nameof(ValueTask.AsTask))!.Invoke(call, null)!;
        await task;
        return task.GetType().GetProperty(nameof(Task<>.Result))!.GetValue(task);
    }

    internal sealed class Job : IScheduledJob, IPartitionService
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) => Task.CompletedTask;

        public Task RunAsync(EtcdPartition partition, CancellationToken stoppingToken) => Task.Delay(Timeout.Infinite, stoppingToken);
    }
}
