using System.Diagnostics;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Etcd.Client.Tests.Hosting;

/// <summary>Goal: applications get clients as the conventions of .NET and Aspire have it.</summary>
public sealed class RegistrationTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_connection_string_makes_a_client()
    {
        HostApplicationBuilder builder = NewBuilder(("ConnectionStrings:etcd", Url));
        builder.AddEtcdClient("etcd", settings => settings.HealthCheckTimeout = TimeSpan.MaxValue);
        using IHost host = builder.Build();

        IEtcdClient client = host.Services.GetRequiredService<IEtcdClient>();
        await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);

        Assert.Same(client, host.Services.GetRequiredService<IEtcdClient>());
        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);
        Assert.Equal(HealthStatus.Healthy, health.Entries["Etcd.Client"].Status);
        Assert.True((long)health.Entries["Etcd.Client"].Data["revision"] > 1);
    }

    /// <summary>The section, then the section of the name, then the connection string, then the delegates.</summary>
    [Fact]
    public void A_whole_number_as_the_health_checks_timeout_means_seconds()
    {
        EtcdClientSettings? seen = null;

        NewBuilder(("Aspire:Etcd:Client:HealthCheckTimeout", "2")).AddEtcdClient("etcd", settings => seen = settings);

        Assert.Equal(TimeSpan.FromSeconds(2), seen!.HealthCheckTimeout);
    }

    [Fact]
    public void Later_sources_win_over_earlier_ones()
    {
        HostApplicationBuilder builder = NewBuilder(
            ("Aspire:Etcd:Client:ConnectionString", "http://section:1"),
            ("Aspire:Etcd:Client:Username", "section"),
            ("Aspire:Etcd:Client:Password", "secret"),
            ("Aspire:Etcd:Client:DisableTracing", "true"),
            ("Aspire:Etcd:Client:etcd:Username", "named"),
            ("Aspire:Etcd:Client:etcd:HealthCheckTimeout", "00:00:03"),
            ("ConnectionStrings:etcd", "Endpoints=http://string:3;Timeout=7"));
        EtcdClientSettings? seen = null;
        builder.AddEtcdClient("etcd", settings => seen = settings, options => options.Timeout = TimeSpan.FromSeconds(9));

        EtcdClientOptions options = OptionsOf(builder);

        Assert.Equal(["http://string:3"], options.Endpoints);
        Assert.Equal(("named", "secret", TimeSpan.FromSeconds(9)), (options.Username, options.Password, options.Timeout));
        Assert.Equal((true, false, TimeSpan.FromSeconds(3)), (seen!.DisableTracing, seen.DisableMetrics, seen.HealthCheckTimeout));
    }

    [Theory]
    [InlineData("", "section")]
    [InlineData("Username=app", "section")]
    [InlineData("PasswordFile=string", "string")]
    [InlineData("Username=app;Password=p", null)]
    [InlineData("Token=t", null)]
    public void The_password_file_of_the_section_applies_unless_the_connection_string_has_a_credential(string pairs, string? file)
    {
        HostApplicationBuilder builder = NewBuilder(
            ("Aspire:Etcd:Client:Username", "app"),
            ("Aspire:Etcd:Client:PasswordFile", "section"),
            ("ConnectionStrings:etcd", $"Endpoints=http://a:1;{pairs}"));
        builder.AddEtcdClient("etcd");

        Assert.Equal(file, OptionsOf(builder).PasswordFile);
    }

    [Fact]
    public void Endpoints_of_the_name_replace_those_of_the_section()
    {
        HostApplicationBuilder builder = NewBuilder(
            ("Aspire:Etcd:Client:Endpoints:0", "http://a:1"),
            ("Aspire:Etcd:Client:etcd:Endpoints:0", "http://b:1"),
            ("Aspire:Etcd:Client:etcd:Endpoints:1", "http://c:1"));
        builder.AddEtcdClient("etcd");

        Assert.Equal(["http://b:1", "http://c:1"], OptionsOf(builder).Endpoints);
    }

    [Fact]
    public async Task A_client_without_an_endpoint_says_where_it_looked()
    {
        HostApplicationBuilder builder = NewBuilder();
        builder.AddEtcdClient("etcd");
        using IHost host = builder.Build();

        InvalidOperationException missing = Assert.Throws<InvalidOperationException>(() => host.Services.GetRequiredService<IEtcdClient>());
        await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync(Token));

        Assert.Contains("ConnectionStrings:etcd", missing.Message, StringComparison.Ordinal);
        Assert.Contains(EtcdClientSettings.SectionName + ":etcd", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Wrong_options_fail_the_start()
    {
        HostApplicationBuilder builder = NewBuilder(("ConnectionStrings:etcd", "Endpoints=http://a:1;Username=app"));
        builder.AddEtcdClient("etcd", null, options => options.Timeout = TimeSpan.Zero);
        using IHost host = builder.Build();

        OptionsValidationException wrong = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync(Token));

        Assert.Equal(2, wrong.Failures.Count());
    }

    [Fact]
    public async Task Keyed_clients_are_independent()
    {
        HostApplicationBuilder builder = NewBuilder(("ConnectionStrings:one", $"Endpoints={Url};Namespace={Prefix}1/"), ("ConnectionStrings:two", $"Endpoints={Url};Namespace={Prefix}2/"));
        builder.AddKeyedEtcdClient("one");
        builder.AddKeyedEtcdClient("two");
        using IHost host = builder.Build();
        IEtcdClient one = host.Services.GetRequiredKeyedService<IEtcdClient>("one");
        IEtcdClient two = host.Services.GetRequiredKeyedService<IEtcdClient>("two");

        await one.Kv.PutAsync("k", "v", cancellationToken: Token);

        Assert.Null(host.Services.GetService<IEtcdClient>());
        Assert.Null(await two.Kv.GetAsync("k", cancellationToken: Token));
        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);
        Assert.Equal(["Etcd.Client_one", "Etcd.Client_two"], health.Entries.Keys.Order());
    }

    [Fact]
    public async Task A_cluster_that_is_down_is_unhealthy()
    {
        HostApplicationBuilder builder = NewBuilder(("ConnectionStrings:etcd", $"http://127.0.0.1:{TestKit.Processes.FreePorts.Take()}"));
        builder.AddEtcdClient("etcd", settings => settings.HealthCheckTimeout = Patience, options => options.Timeout = TimeSpan.FromMilliseconds(200));
        using IHost host = builder.Build();

        HealthReport health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Token);

        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.IsType<EtcdException>(health.Entries["Etcd.Client"].Exception, exactMatch: false);
    }

    [Fact]
    public void A_health_check_is_added_once_and_not_where_it_is_disabled()
    {
        HostApplicationBuilder twice = NewBuilder(("ConnectionStrings:etcd", Url));
        twice.AddEtcdClient("etcd");
        twice.AddEtcdClient("etcd");
        HostApplicationBuilder disabled = NewBuilder(("ConnectionStrings:etcd", Url), ("Aspire:Etcd:Client:DisableHealthChecks", "true"));
        disabled.AddEtcdClient("etcd");
        using IHost one = twice.Build();
        using IHost none = disabled.Build();

        Assert.Single(one.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value.Registrations);
        Assert.Null(none.Services.GetService<HealthCheckService>());
    }

    /// <summary>One client for both would send its calls to both clusters in turn.</summary>
    [Theory]
    [InlineData("http://a:1", "http://b:1")]
    [InlineData("Endpoints=http://a:1;Namespace=x/", "Endpoints=http://a:1;Namespace=y/")]
    [InlineData("Endpoints=http://a:1;Username=x;Password=p", "Endpoints=http://a:1;Username=y;Password=p")]
    public async Task Two_connections_are_not_one_client(string one, string other)
    {
        HostApplicationBuilder host = NewBuilder(("ConnectionStrings:one", one), ("ConnectionStrings:other", other));
        host.AddEtcdClient("one");
        host.AddEtcdClient("other");
        HostApplicationBuilder mixed = NewBuilder(("ConnectionStrings:other", other));
        mixed.Services.AddEtcdClient(one);
        mixed.AddEtcdClient("other");
        HostApplicationBuilder plain = NewBuilder();
        plain.Services.AddEtcdClient(one).AddEtcdClient(other);
        HostApplicationBuilder keyed = NewBuilder();
        keyed.Services.AddKeyedEtcdClient("key", one).AddKeyedEtcdClient("key", other);

        foreach (HostApplicationBuilder builder in new[] { host, mixed, plain, keyed })
        {
            using IHost built = builder.Build();
            InvalidOperationException refused = await Assert.ThrowsAsync<InvalidOperationException>(() => built.StartAsync(Token));
            Assert.Contains("AddKeyedEtcdClient", refused.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Two_connections_from_sections_are_not_one_client()
    {
        HostApplicationBuilder clusters = NewBuilder(("Aspire:Etcd:Client:one:Endpoints:0", "http://a:1"), ("Aspire:Etcd:Client:other:Endpoints:0", "http://b:1"));
        clusters.AddEtcdClient("one");
        clusters.AddEtcdClient("other");
        HostApplicationBuilder namespaces = NewBuilder(
            ("ConnectionStrings:one", "Endpoints=http://a:1;Namespace=x/"), ("ConnectionStrings:other", "http://a:1"));
        namespaces.AddEtcdClient("one");
        namespaces.AddEtcdClient("other");

        Assert.Contains("http://a:1 and http://b:1", Assert.Throws<InvalidOperationException>(() => OptionsOf(clusters)).Message, StringComparison.Ordinal);
        Assert.Contains("'one' and 'other'", Assert.Throws<InvalidOperationException>(() => OptionsOf(namespaces)).Message, StringComparison.Ordinal);
    }

    /// <summary>A library and its application, in any order, and tests that replace what the application has set.</summary>
    [Fact]
    public void One_connection_may_be_added_several_times()
    {
        HostApplicationBuilder twice = NewBuilder(("ConnectionStrings:etcd", "http://localhost:1"), ("ConnectionStrings:alias", "http://127.0.0.1:1,http://b:1"));
        twice.AddEtcdClient("etcd");
        twice.AddEtcdClient("etcd", settings => settings.DisableTracing = true);
        twice.AddEtcdClient("alias");
        twice.Services.AddEtcdClient("localhost:1").AddEtcdClient(options => options.Namespace = "app/");
        HostApplicationBuilder section = NewBuilder(("Aspire:Etcd:Client:Endpoints:0", "http://a:1"));
        section.AddEtcdClient("etcd");
        section.AddEtcdClient("etcd");
        HostApplicationBuilder set = NewBuilder(("Aspire:Etcd:Client:Endpoints:0", "http://a:1"));
        set.Services.Configure<EtcdClientOptions>(options => options.Endpoints.Add("http://test:1"));
        set.AddEtcdClient("etcd");
        set.AddEtcdClient("etcd");
        HostApplicationBuilder replaced = NewBuilder(("ConnectionStrings:etcd", "http://a:1"));
        replaced.AddEtcdClient("etcd");
        replaced.Services.AddEtcdClient(options => options.Endpoints = ["http://test:1"]);

        EtcdClientOptions options = OptionsOf(twice);
        Assert.Equal(["http://127.0.0.1:1", "http://b:1", "http://localhost:1", "localhost:1"], options.Endpoints.Distinct().Order(StringComparer.Ordinal));
        Assert.Equal("app/", options.Namespace);
        Assert.Equal(["http://a:1"], OptionsOf(section).Endpoints.Distinct());
        Assert.Equal(["http://test:1"], OptionsOf(set).Endpoints);
        Assert.Equal(["http://test:1"], OptionsOf(replaced).Endpoints);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    public async Task Spans_are_collected_unless_disabled(bool disabled, int expected)
    {
        var spans = new List<Activity>();
        HostApplicationBuilder builder = NewBuilder(("ConnectionStrings:etcd", Url));
        builder.AddEtcdClient("etcd", settings => settings.DisableTracing = disabled);
        builder.Services.AddOpenTelemetry().WithTracing(tracing => tracing.AddProcessor(new SpanList(spans)));
        using IHost host = builder.Build();
        TracerProvider provider = host.Services.GetRequiredService<TracerProvider>();
        string operation = "put";

        using (Activity test = new Activity("test").SetIdFormat(ActivityIdFormat.W3C).Start())
        {
            test.ActivityTraceFlags = ActivityTraceFlags.Recorded;
            await host.Services.GetRequiredService<IEtcdClient>().Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
            provider.ForceFlush();
            lock (spans)
                Assert.Equal(expected, spans.Count(span => span.OperationName == operation && span.TraceId == test.TraceId));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Metrics_are_collected_unless_disabled(bool disabled)
    {
        var reader = new NameReader();
        HostApplicationBuilder builder = NewBuilder(("ConnectionStrings:etcd", Url));
        builder.AddEtcdClient("etcd", settings => settings.DisableMetrics = disabled);
        builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddReader(new BaseExportingMetricReader(reader)));
        using IHost host = builder.Build();
        MeterProvider provider = host.Services.GetRequiredService<MeterProvider>();

        await host.Services.GetRequiredService<IEtcdClient>().Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);
        provider.ForceFlush();

        Assert.Equal(!disabled, reader.Names.Contains("db.client.operation.duration"));
    }

    [Fact]
    public async Task Plain_services_get_a_client_too()
    {
        var services = new ServiceCollection();
        services.AddEtcdClient(Url);
        services.AddKeyedEtcdClient("other", (provider, options) =>
            options.ApplyConnectionString($"Endpoints={Url};Namespace={provider.GetRequiredService<Names>().Prefix}"));
        services.AddSingleton(new Names(Prefix));
        await using ServiceProvider provider = services.BuildServiceProvider();

        await provider.GetRequiredKeyedService<IEtcdClient>("other").Kv.PutAsync("k", "v", cancellationToken: Token);

        Assert.Equal("v", (await provider.GetRequiredService<IEtcdClient>().Kv.GetAsync(Prefix + "k", cancellationToken: Token))!.Value.ToString());
    }

    [Fact]
    public async Task Synchronous_disposal_of_a_container_releases_its_locks()
    {
        var services = new ServiceCollection();
        services.AddEtcdClient($"Endpoints={Url};Namespace={Prefix}");
        services.AddKeyedSingleton("view", (provider, _) => provider.GetRequiredService<IEtcdClient>().WithNamespace("view/"));
        IEtcdClient client;
        using (ServiceProvider provider = services.BuildServiceProvider())
        {
            client = provider.GetRequiredKeyedService<IEtcdClient>("view");
            await provider.GetRequiredService<IEtcdLocks>().AcquireAsync("report", Token);
        }

        Assert.Equal(0, await NewClient().Kv.CountAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token));
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.Kv.GetAsync("k", cancellationToken: Token));
    }

    [Fact]
    public async Task Every_public_method_refuses_null() => await new NullArguments(typeof(EtcdClientSettings).Assembly)
        .With<IServiceCollection>(new ServiceCollection()).With<IHostApplicationBuilder>(NewBuilder()).AssertRefusedAsync(least: 8);

    [Fact]
    public async Task Each_client_comes_with_its_locks()
    {
        var services = new ServiceCollection();
        services.AddEtcdClient($"Endpoints={Url};Namespace={Prefix}1/");
        services.AddKeyedEtcdClient("other", $"Endpoints={Url};Namespace={Prefix}2/");
        services.Configure<EtcdLocksOptions>("other", options => options.TimeToLive = TimeSpan.FromSeconds(77));
        services.AddEtcdDistributedLock("other").AddEtcdDistributedLock().AddEtcdDistributedLock("other");
        await using ServiceProvider provider = services.BuildServiceProvider();

        await using EtcdLock one = await provider.GetRequiredService<IEtcdLocks>().AcquireAsync("lock", Token);
        await using EtcdLock two = await provider.GetRequiredKeyedService<IEtcdLocks>("other").AcquireAsync("lock", Token);

        Assert.Null(provider.GetRequiredService<IDistributedLockProvider>().TryAcquireLock("lock", cancellationToken: Token));
        Assert.Same(provider.GetRequiredKeyedService<IDistributedLockProvider>("other"), provider.GetService<IDistributedLockProvider>());
        Assert.True(provider.GetServices<IDistributedLockProvider>().ToArray() is [var a, var b] && a != b);
        Assert.Same(provider.GetService<IDistributedSemaphoreProvider>(), provider.GetService<IDistributedReaderWriterLockProvider>());
        await using EtcdClient client = NewClient();
        EtcdKeyValue[] keys = [.. (await client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token)).Items];
        EtcdLeaseInfo?[] leases = await Task.WhenAll(keys.Select(key => client.Leases.TimeToLiveAsync(key.Lease, cancellationToken: Token).AsTask()));
        Assert.Equal([15, 77], leases.Select(lease => lease!.Granted.TotalSeconds));
    }

    [Fact]
    public void Arguments_are_checked()
    {
        HostApplicationBuilder builder = NewBuilder();
        var services = new ServiceCollection();

        Assert.Equal("builder", Assert.Throws<ArgumentNullException>(() => ((IHostApplicationBuilder)null!).AddEtcdClient("etcd")).ParamName);
        Assert.Equal("connectionName", Assert.Throws<ArgumentException>(() => builder.AddEtcdClient("")).ParamName);
        Assert.Equal("name", Assert.Throws<ArgumentNullException>(() => builder.AddKeyedEtcdClient(null!)).ParamName);
        Assert.Equal("connectionString", Assert.Throws<ArgumentException>(() => services.AddEtcdClient(" ")).ParamName);
        Assert.Equal("configure", Assert.Throws<ArgumentNullException>(() => services.AddEtcdClient((Action<EtcdClientOptions>)null!)).ParamName);
        Assert.Equal("services", Assert.Throws<ArgumentNullException>(() => ((IServiceCollection)null!).AddEtcdClient(Url)).ParamName);
        Assert.Equal("name", Assert.Throws<ArgumentException>(() => services.AddKeyedEtcdClient("", Url)).ParamName);
        Assert.Equal("name", Assert.Throws<ArgumentException>(() => services.AddEtcdLeaderElection("")).ParamName);
        Assert.Equal("services", Assert.Throws<ArgumentNullException>(() => ((IServiceCollection)null!).AddEtcdLeaderElection("e")).ParamName);
    }

    private static HostApplicationBuilder NewBuilder(params (string Key, string Value)[] settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(settings.Select(s => KeyValuePair.Create<string, string?>(s.Key, s.Value)));
        return builder;
    }

    private static EtcdClientOptions OptionsOf(HostApplicationBuilder builder)
    {
        using IHost host = builder.Build();
        return host.Services.GetRequiredService<IOptions<EtcdClientOptions>>().Value;
    }

    private sealed record Names(string Prefix);

    private sealed class SpanList(List<Activity> spans) : BaseProcessor<Activity>
    {
        public override void OnEnd(Activity data)
        {
            lock (spans)
                spans.Add(data);
        }
    }

    private sealed class NameReader : BaseExporter<Metric>
    {
        public HashSet<string> Names { get; } = [];

        public override ExportResult Export(in Batch<Metric> batch)
        {
            foreach (Metric metric in batch)
                Names.Add(metric.Name);

            return ExportResult.Success;
        }
    }
}
