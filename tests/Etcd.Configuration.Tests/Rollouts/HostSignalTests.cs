using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Reflection;
using Autofac;
using Autofac.Extensions.DependencyInjection;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Hosting;
using Etcd.Configuration.Rollouts;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.Mvc.ApplicationParts;
using Microsoft.AspNetCore.Mvc.Controllers;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Primitives;
using NLog.Extensions.Logging;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Yarp.ReverseProxy.Configuration;
using ILogger = Microsoft.Extensions.Logging.ILogger;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>Goal: a rollout sees a host's errors and endpoints whichever libraries it uses, and names what it cannot see.</summary>
public sealed class HostSignalTests(ConfigurationServerFixture etcd) : ApplicationSuite(etcd)
{
    private const string Unjudged = "Warning: not judged in orders: ";
    private const string Quiet = "Warning: too few calls to judge these routes of orders: ";

    private readonly ConcurrentQueue<string> _written = new();

    private EtcdSettingsStore Store => new(Client, Prefix);

    [Theory]
    [InlineData("default", null)]
    [InlineData("filtered", null)]
    [InlineData("Autofac", null)]
    [InlineData("Serilog before", "Serilog")]
    [InlineData("Serilog after", "Serilog")]
    [InlineData("UseSerilog", "Serilog")]
    [InlineData("Serilog provider", "Serilog")]
    [InlineData("Serilog and Autofac", "Serilog")]
    [InlineData("classic", "Serilog")]
    [InlineData("NLog provider", "NLog")]
    [InlineData("NLog factory", "NLog")]
    [Trait("Category", "CI")]
    public async Task An_error_is_seen_and_written_as_before_with_any_logger_factory(string setup, string? library)
    {
        await PutAsync("Color", "red");
        IHost host = setup switch
        {
            "filtered" => BuildWeb(static b => b.Logging.AddFilter(static _ => false)),
            "Autofac" => BuildWeb(static b => b.Host.UseServiceProviderFactory(new AutofacServiceProviderFactory())),
            "Serilog before" => Build(b => b.Services.AddSerilog(NewSerilog()), Report),
            "Serilog after" => BuildWeb(b => b.Services.AddSerilog(logger => logger.WriteTo.Sink(new Sink(_written)), preserveStaticLogger: true)),
            "UseSerilog" => BuildWeb(b => b.Host.UseSerilog(NewSerilog())),
            "Serilog provider" => BuildWeb(b => b.Logging.AddSerilog(NewSerilog())),
            "Serilog and Autofac" => BuildWeb(b => b.Host.UseServiceProviderFactory(new AutofacServiceProviderFactory()).UseSerilog(NewSerilog())),
            "classic" => KeepHost(new HostBuilder().AddEtcdConfiguration("etcd", Connect, Report).UseSerilog(NewSerilog()).Build()),
            "NLog provider" => BuildWeb(b => b.Logging.AddNLog(new NLogProviderOptions(), _ => NewNLog())),
            "NLog factory" => BuildWeb(b => b.Logging.AddNLog(new NLogProviderOptions { ReplaceLoggerFactory = true }, _ => NewNLog())),
            _ => BuildWeb(static _ => { }),
        };
        IConfiguration settings = host.Services.GetRequiredService<IConfiguration>();
        ILogger logger = host.Services.GetRequiredService<ILogger<HostSignalTests>>();
        using IDisposable listener = ChangeToken.OnChange(settings.GetReloadToken, () => Paint(logger, settings["Color"]));
        await StartAsync(host);

        EtcdRolloutProgress bad = await RollOutAsync("pink");
        EtcdRolloutProgress good = await RollOutAsync("blue");

        Assert.StartsWith($"The logger {typeof(HostSignalTests)} (event 7) of orders", bad.AbortReason);
        Assert.Null(good.AbortReason);
        Assert.Equal(library is null ? [] : [$"errors that are logged directly through {library}'s own API."], Warnings(good, Unjudged));
        Assert.Equal(library switch { "NLog" => [$"No pink in wall from {nameof(Paint)}"], "Serilog" => ["No pink in [\"wall\"]"], _ => [] }, _written);
    }

    [Fact]
    public async Task A_logger_factory_and_requests_that_cannot_be_observed_are_named()
    {
        await StartAsync(BuildWeb(static b =>
        {
            b.Services.AddSingleton<IMeterFactory, UnscopedMeters>();
            b.Host.UseServiceProviderFactory(
                new AutofacServiceProviderFactory(static container => container.RegisterInstance(NullLoggerFactory.Instance).As<ILoggerFactory>()));
        }));

        Assert.Equal(
            ["logged errors, because its ILoggerFactory cannot be observed.", "requests, because ASP.NET Core's metrics are not available."],
            Warnings(await RollOutAsync("blue"), Unjudged));
    }

    [Theory]
    [InlineData("type", 1)]
    [InlineData("function", 1)]
    [InlineData("instance", 0)]
    public async Task The_application_s_logger_factory_is_disposed_of_as_before(string registration, int disposals)
    {
        WebApplication app = BuildWeb(b => _ = registration switch
        {
            "type" => b.Services.AddSingleton(_written).AddSingleton<ILoggerFactory, CountingFactory>(),
            "function" => b.Services.AddSingleton<ILoggerFactory>(_ => new CountingFactory(_written)),
            _ => b.Services.AddSingleton<ILoggerFactory>(new CountingFactory(_written)),
        });

        await app.DisposeAsync();

        Assert.Equal(disposals, _written.Count);
    }

    [Fact]
    public async Task Hosts_that_are_built_concurrently_are_observed_only_if_they_report()
    {
        await PutAsync("Color", "red");

        IHost[] hosts = await Task.WhenAll(Enumerable.Range(0, 8).Select(i => Task.Run(() =>
            (i % 2 == 0 ? new HostBuilder().AddEtcdConfiguration("etcd", Connect, Report) : new HostBuilder()).Build())));

        Assert.All(hosts, (host, i) => Assert.Equal(i % 2 == 0, KeepHost(host).Services.GetRequiredService<ILoggerFactory>() is IObservableLoggerFactory));
    }

    [Theory]
    [InlineData("worker", false, null)]
    [InlineData("probes", false, null)]
    [InlineData("gRPC health", false, null)]
    [InlineData("middleware", true, null)]
    [InlineData("minimal", true, "POST /hook/..., ANY /shop/{id}.")]
    [InlineData("controllers", true, "GET signals/{id}.")]
    [InlineData("gRPC", true, "ANY /shop.Cart/Check.")]
    [InlineData("YARP", true, "ANY /api/{**rest}.")]
    [Trait("Category", "CI")]
    public async Task An_idle_host_passes_only_if_it_serves_nothing_but_probes(string kind, bool servesCalls, string? quiet)
    {
        await PutAsync("Color", "red");
        IHost host = kind == "worker" ? KeepHost(new HostBuilder().AddEtcdConfiguration("etcd", Connect, Report).Build()) : BuildServer(kind);
        IConfiguration settings = host.Services.GetRequiredService<IConfiguration>();
        using IDisposable listener = ChangeToken.OnChange(settings.GetReloadToken, () => _ = settings["Color"]);
        await StartAsync(host);

        EtcdRolloutProgress strict = await RollOutAsync("blue", allowsUntried: false);
        EtcdRolloutProgress waived = await RollOutAsync("green");

        Assert.StartsWith(servesCalls ? "The canaries of orders have had no calls." : "committed", strict.AbortReason ?? "committed");
        Assert.Equal(quiet is null ? [] : [quiet], Warnings(waived, Quiet));
        Assert.Empty(Warnings(waived, Unjudged));
    }

    [Theory]
    [InlineData("minimal", "/shop/1", 5, "POST /hook/....")]
    [InlineData("minimal", "/shop/1", 4, "GET /shop/{id}, POST /hook/....")]
    [InlineData("controllers", "/signals/1", 5, null)]
    [InlineData("conventional", "/Till/Open", 5, "GET signals/{id}.")]
    [InlineData("many", "/", 5, "GET /0, GET /1, GET /2, GET /3, GET /4, GET /5, GET /6, GET /7, GET /8, GET /9 and 2 more.")]
    [Trait("Category", "CI")]
    public async Task A_route_is_named_until_it_has_had_five_calls(string kind, string path, int calls, string? quiet)
    {
        WebApplication app = BuildServer(kind);
        await StartAsync(app);
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
        Task<EtcdRolloutProgress> rollout = RollOutAsync("blue", bake: Patience);
        await UntilAsync(async () => await Store.GetRolloutProgressAsync(Token) is { BakesUntil: not null });
        for (int i = 0; i < calls; i++)
            await http.GetStringAsync(new Uri(path, UriKind.Relative), Token);

        await UntilAsync(async () => (await Store.GetInstancesAsync(Token))[0].Rollout!.Signals.GetValueOrDefault(SignalNames.Http).Candidate.Total == calls);
        await Store.PromoteRolloutAsync(all: true, null, Token);

        Assert.Equal(quiet is null ? [] : [quiet], Warnings(await rollout, Quiet));
    }

    private static void Paint(ILogger logger, string? color)
    {
        using IDisposable? scope = logger.BeginScope("wall");
        if (color == "pink")
            logger.Log(LogLevel.Error, 7, "No pink", null, static (text, _) => text);
    }

    private static void Report(EtcdConfigurationSource source) => (source.ReportAs, source.ReloadOnChange) = ("orders", true);

    private static string[] Warnings(EtcdRolloutProgress end, string start) =>
        [.. end.Events.Where(text => text.StartsWith(start, StringComparison.Ordinal)).Select(text => text[start.Length..])];

    private void Connect(EtcdConfigurationSettings settings) => (settings.ConnectionString, settings.Prefixes) = (Url, [Prefix]);

    private IHost KeepHost(IHost host) => (IHost)Keep((IAsyncDisposable)host);

    private Logger NewSerilog() => Keep(new LoggerConfiguration().WriteTo.Sink(new Sink(_written)).CreateLogger());

    private NLog.LogFactory NewNLog()
    {
        var factory = new NLog.LogFactory();
        var target = new NLog.Targets.MethodCallTarget("test", (_, values) => _written.Enqueue((string)values[0]!));
        target.Parameters.Add(new("text", "${message} in ${scopenested} from ${callsite:className=false}"));
        var configuration = new NLog.Config.LoggingConfiguration(factory);
        configuration.AddRule(NLog.LogLevel.Error, NLog.LogLevel.Error, target);
        factory.Configuration = configuration;
        return factory;
    }

    private WebApplication BuildWeb(Action<WebApplicationBuilder> afterSource) => Build(static _ => { }, Report, afterSource);

    private WebApplication BuildServer(string kind)
    {
        WebApplication app = BuildWeb(b =>
        {
            b.Services.AddHealthChecks();
            b.Services.AddGrpc();
            b.Services.AddSingleton<IServiceMethodProvider<GrpcService>>(new GrpcService(kind == "gRPC" ? "shop.Cart" : "grpc.health.v1.Health"));
            b.Services.AddControllers().ConfigureApplicationPartManager(static parts =>
            {
                parts.ApplicationParts.Clear();
                parts.FeatureProviders.Add(new Controllers());
            });
            b.Services.AddReverseProxy().LoadFromMemory(
                [new RouteConfig { RouteId = "api", ClusterId = "api", Match = new() { Path = "/api/{**rest}" } }], [new ClusterConfig { ClusterId = "api" }]);
        });
        if (kind != "middleware")
        {
            app.MapHealthChecks("/ops/ping").WithDisplayName("Ping");
            app.MapGet("/metrics", static () => "");
        }

        switch (kind)
        {
            case "middleware":
                app.Run(static context => context.Response.WriteAsync("ok"));
                break;
            case "minimal":
                app.MapPost("/hook/0123456789abcdef0123", static () => "");
                app.MapGroup("/shop").Map("/{id}", static () => "");
                break;
            case "many":
                app.MapGet("", static () => "");
                Enumerable.Range(0, 12).ToList().ForEach(i => app.MapGet($"/{i}", static () => ""));
                break;
            case "controllers":
                app.MapControllers();
                break;
            case "conventional":
                app.MapDefaultControllerRoute();
                break;
            case "gRPC" or "gRPC health":
                app.MapGrpcService<GrpcService>();
                break;
            case "YARP":
                app.MapReverseProxy();
                break;
        }

        return app;
    }

    private async Task StartAsync(IHost host)
    {
        await host.StartAsync(Token);
        await UntilAsync(async () => (await Store.GetInstancesAsync(Token)).Count == 1);
    }

    private async Task<EtcdRolloutProgress> RollOutAsync(string color, bool allowsUntried = true, TimeSpan bake = default) => await Store.RollOutAsync(
        await Store.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = color }, Token),
        "ann",
        null,
        new() { Bake = bake, AllowsUntried = allowsUntried, CheckTimeout = Patience, Patience = Patience, DoubtTimeout = TimeSpan.FromSeconds(1) },
        Token);

    private sealed class Sink(ConcurrentQueue<string> written) : ILogEventSink
    {
        public void Emit(LogEvent logEvent)
        {
            if (logEvent.Level == LogEventLevel.Error)
                written.Enqueue($"No pink in {logEvent.Properties["Scope"]}");
        }
    }

    private sealed class CountingFactory(ConcurrentQueue<string> disposals) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public void Dispose() => disposals.Enqueue("disposed");
    }

    private sealed class UnscopedMeters : IMeterFactory
    {
        public Meter Create(MeterOptions options) => new(options.Name);

        public void Dispose()
        {
        }
    }

    private sealed class GrpcService(string name) : IServiceMethodProvider<GrpcService>
    {
        private static readonly Marshaller<byte[]> Bytes = new(static bytes => bytes, static bytes => bytes);

        public void OnServiceMethodDiscovery(ServiceMethodProviderContext<GrpcService> context) => context.AddUnaryMethod(
            new Method<byte[], byte[]>(MethodType.Unary, name, "Check", Bytes, Bytes), [], static (_, request, _) => Task.FromResult(request));
    }

    private sealed class Controllers : IApplicationFeatureProvider<ControllerFeature>
    {
        public void PopulateFeature(
            IEnumerable<ApplicationPart> parts, ControllerFeature feature) =>
            feature.Controllers.Add(typeof(TillController).GetTypeInfo());
    }

    private sealed class TillController : ControllerBase
    {
        [HttpGet("signals/{id}")]
        public OkResult Get() => Ok();

        public OkResult Open() => Ok();
    }
}
