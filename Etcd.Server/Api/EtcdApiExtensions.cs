using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Authentication;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Cluster;
using Etcd.Server.Api.Concurrency;
using Etcd.Server.Api.Gateway;
using Etcd.Server.Api.Health;
using Etcd.Server.Api.History;
using Etcd.Server.Api.Http;
using Etcd.Server.Api.Kv;
using Etcd.Server.Api.Lease;
using Etcd.Server.Api.LiveRestore;
using Etcd.Server.Api.Maintenance;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Api.Usage;
using Etcd.Server.Api.Watch;
using Grpc.AspNetCore.Server;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Etcd.Server.Api;

/// <summary>Adds a member's API to a web application.</summary>
internal static class EtcdApiExtensions
{
    /// <summary>Registers the services as singletons.</summary>
    public static IServiceCollection AddEtcdApi(this IServiceCollection services, ApiContext api)
    {
        ArgumentNullException.ThrowIfNull(api);
        services.AddSingleton(api);
        services.AddSingleton(api.Metrics.Grpc);
        services.AddSingleton<CallPipeline>();
        services.AddSingleton<CallRoutes>();
        services.AddSingleton<KvService>();
        services.AddSingleton<RetryableWrites>();
        services.AddSingleton<WatchService>();
        services.ServeWithoutScope<KvService>();
        services.ServeWithoutScope<RetryableWrites>();
        services.ServeWithoutScope<WatchService>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IServiceMethodProvider<KvService>, KvMethods>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IServiceMethodProvider<RetryableWrites>, RetryableWriteMethods>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IServiceMethodProvider<WatchService>, WatchMethods>());
        services.AddGrpc(grpc =>
        {
            grpc.MaxReceiveMessageSize = api.Options.MessageBytesMax;
            grpc.MaxSendMessageSize = null;
            grpc.CompressionProviders = [new RequestCompression(api.Options.MessageBytesMax)];
            // CallRoutes answers calls of unknown services.
            grpc.IgnoreUnknownServices = true;
        });
        services.AddSingleton(_ => new PasswordHasher(api.Auth.Options.PasswordCost, api.Admission.RefusalRecorder));
        services.AddSingleton<SignIns>();
        services.AddGenerated<AuthService>(Protocol.Etcdserverpb.Auth.BindService);
        services.AddGenerated<LeaseService>(Protocol.Etcdserverpb.Lease.BindService);
        services.AddGenerated<ClusterService>(Protocol.Etcdserverpb.Cluster.BindService);
        services.AddGenerated<MaintenanceService>(Protocol.Etcdserverpb.Maintenance.BindService);
        services.AddGenerated<LockService>(Protocol.V3Lockpb.Lock.BindService);
        services.AddGenerated<ElectionService>(Protocol.V3Electionpb.Election.BindService);
        services.AddGenerated<HistoryService>(Protocol.Historypb.History.BindService);
        services.AddGenerated<RestoreService>(Protocol.Restorepb.Restore.BindService);
        services.AddGenerated<UsageService>(Protocol.Usagepb.Usage.BindService);
        services.AddGenerated<HealthService>(Protocol.Health.Health.BindService);
        return services;
    }

    /// <summary>Maps the client port's gRPC services and HTTP endpoints.</summary>
    /// <param name="app">The application.</param>
    /// <param name="api">The node.</param>
    /// <param name="withGateway">Whether to serve the API as JSON, too.</param>
    public static void MapEtcdApi(this IEndpointRouteBuilder app, ApiContext api, bool withGateway = true)
    {
        ArgumentNullException.ThrowIfNull(api);
        app.MapGrpcService<KvService>();
        app.MapGrpcService<RetryableWrites>();
        app.MapGrpcService<WatchService>();
        app.MapGrpcService<Metered<AuthService>>();
        app.MapGrpcService<Metered<LeaseService>>();
        app.MapGrpcService<Metered<ClusterService>>();
        app.MapGrpcService<Metered<MaintenanceService>>();
        app.MapGrpcService<Metered<LockService>>();
        app.MapGrpcService<Metered<ElectionService>>();
        app.MapGrpcService<Metered<HistoryService>>();
        app.MapGrpcService<Metered<RestoreService>>();
        app.MapGrpcService<Metered<UsageService>>();
        app.MapGrpcService<Metered<HealthService>>();
        app.MapExact("/version", http => VersionEndpoint.Handle(http, api.Status));
        app.MapExact("/debug/vars", http => VariablesEndpoint.Handle(http, api));
        if (withGateway)
            app.MapGateway(api);

        app.MapEtcdMetrics(api);
    }

    /// <summary>Maps metrics and health, which metrics ports and client ports both serve.</summary>
    public static void MapEtcdMetrics(this IEndpointRouteBuilder app, ApiContext api)
    {
        // This path accepts any HTTP method, as in etcd.
        app.MapExact("/metrics", http => HttpResponses.TextAsync(http, new MetricsPage(api).Write(), PrometheusWriter.ContentType));
        app.MapExact("/health", http => HealthEndpoint.Handle(http, api));
        HealthChecks.Live(api).Map(app);
        HealthChecks.Ready(api).Map(app);
        app.MapNotFound();
    }

    private static void AddGenerated<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>(
        this IServiceCollection services, Action<ServiceBinderBase, TService> bind)
        where TService : class
    {
        services.AddSingleton<TService>();
        services.AddSingleton<IServiceMethodProvider<Metered<TService>>>(provider => new MeteredMethods<TService>(
            provider.GetRequiredService<TService>(), bind, provider.GetRequiredService<ApiContext>()));
        services.ServeWithoutScope<Metered<TService>>();
    }

    /// <summary>
    /// Stops gRPC from resolving the service for each call, for which ASP.NET would create and dispose a service scope: one object serves all
    /// calls, and the bound methods hold it.
    /// </summary>
    private static void ServeWithoutScope<TService>(this IServiceCollection services)
        where TService : class => services.Configure<GrpcServiceOptions<TService>>(static options => options.SuppressCreatingService = true);

    private static void MapNotFound(this IEndpointRouteBuilder app) =>
        app.MapFallback("{**path}", HttpResponses.NotFoundAsync);
}
