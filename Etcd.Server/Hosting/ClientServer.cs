using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Http;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Hosting.SocketThread;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>Builds the web servers of a member for clients and metrics.</summary>
internal static class ClientServer
{
    // Reserved on top of what the peer port needs: clients never take the last file descriptors from the other members.
    private const int ReservedFileDescriptors = 64;

    /// <summary>The server on --listen-client-urls: gRPC and HTTP. Requests wait until the member has started.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="member">The member.</param>
    /// <param name="logging">Creates its loggers.</param>
    /// <param name="load">Decides which threads serve calls; null for that of the process.</param>
    public static WebApplication Build(ServerOptions options, ServerMember member, ILoggerFactory logging, SocketThreadLoad? load = null)
    {
        bool separates = options.ListenClientHttpUrls.Count > 0;
        TlsPort? tls = ClientTls.For(options, [.. options.ListenClientUrls, .. options.ListenClientHttpUrls]);
        var socketThread = new SocketThreadCalls(
            load ?? SocketThreadLoad.OfProcess,
            () => member.Members.Count > 1,
            logging.CreateLogger("Etcd.Server.Listeners"),
            options.SocketThreadCalls);
        WebApplicationBuilder builder = NewBuilder(
            logging, options.ListenClientUrls, options, tls, listen => ConfigurePort(listen, options, socketThread, separates ? new PortTrafficFilter(IsGrpc: true) : null));
        if (separates)
        {
            builder.WebHost.ConfigureKestrel((_, kestrel) => kestrel.ListenAdmitting(
                [.. options.ListenClientHttpUrls.Select(EtcdEndpoint.From)], tls, listen => ConfigurePort(listen, options, socketThread, new PortTrafficFilter(IsGrpc: false))));
        }

        builder.Services.Configure<EtcdListenerOptions>(listeners =>
        {
            listeners.ConnectionsMax = FileDescriptorLimit.ConnectionsMax(options) ?? int.MaxValue;
            listeners.Admit = ConnectionScope.Admitting(member.Admission, listeners.ConnectionsMax);
            listeners.ConnectionsHeadroom = ConnectionScope.HeadroomMax;
            listeners.OnConnectionsMax = () => member.Admission.RefusalRecorder.Count(Refusal.Connections);
            listeners.ReservedFileDescriptors = ReservedFileDescriptors;
            listeners.PrepareConnections = socketThread.Prepare;
        });
        builder.AddServerTelemetry(options.DistributedTracing);
        ApiContext api = member.Api;
        builder.Services.AddEtcdApi(api);
        WebApplication app = builder.Build();
        app.UseStreamReuseWorkaround();
        socketThread.Prepare(app);
        if (separates)
            PortTrafficFilter.Separate(app);

        app.UseWhenStarted(member.Serving);
        app.UseCallRouting();
        app.UseHttpAdmission(api);
        app.UseAccessRules(new AccessRules(options.HostWhitelist, options.Cors, options.EnableGrpcGateway ? api.Auth : null));
        if (options.EnableGrpcGateway)
            app.UseWebSockets();

        app.MapEtcdApi(api, options.EnableGrpcGateway);
        return app;
    }

    /// <summary>The server on --listen-metrics-urls, which also answers before the member has started; null if there are no such URLs.</summary>
    public static WebApplication? BuildForMetrics(ServerOptions options, ServerMember member, ILoggerFactory logging)
    {
        if (options.ListenMetricsUrls.Count == 0)
            return null;

        WebApplicationBuilder builder = NewBuilder(
            logging, options.ListenMetricsUrls, options, ClientTls.For(options, options.ListenMetricsUrls));
        builder.Services.Configure<EtcdListenerOptions>(static listeners => listeners.ReservedFileDescriptors = ReservedFileDescriptors);
        builder.Services.AddRoutingCore();
        WebApplication app = builder.Build();
        app.UseStreamReuseWorkaround();
        app.UseHttpAdmission(member.Api);
        app.MapEtcdMetrics(member.Api);
        return app;
    }

    /// <summary>A web server without endpoints.</summary>
    /// <param name="logging">Creates its loggers.</param>
    /// <param name="urls">The listen URLs.</param>
    /// <param name="options">The limits.</param>
    /// <param name="tls">Its certificate; null if no URL asks for TLS.</param>
    /// <param name="also">Adds further configuration to its connections; null for none.</param>
    public static WebApplicationBuilder NewBuilder(
        ILoggerFactory logging, IReadOnlyList<EtcdUrl> urls, ServerOptions options, TlsPort? tls, Action<ListenOptions>? also = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        if (tls is not null)
            builder.WebHost.UseKestrelHttpsConfiguration();

        builder.Services.AddSingleton<ILoggerFactory>(new HandshakeLoggers(new CallLoggers(logging)));
        builder.Services.AddSingleton<IHostLifetime, ProgramLifetime>();
        builder.Services.AddEtcdListeners();
        MemoryBudget memory = ProcessHeap.BudgetFor(options);
        builder.Services.Configure<SocketTransportOptions>(sockets => KestrelDefaults.Apply(sockets, memory));
        if (options.SocketReusePort)
            builder.Services.Configure<SocketTransportOptions>(static sockets => sockets.CreateBoundListenSocket = ReusePortSocket.Bind);

        builder.Services.Configure<HostOptions>(o => o.ShutdownTimeout = TimeSpan.FromSeconds(1));
        builder.WebHost.ConfigureKestrel((_, kestrel) =>
        {
            KestrelDefaults.Apply(kestrel, new ConnectionSettings
            {
                Memory = memory,
                StreamsPerConnectionMax = options.MaxConcurrentStreams,
                KeepAliveInterval = options.GrpcKeepAliveInterval,
                KeepAliveTimeout = options.GrpcKeepAliveTimeout,
            });
            if (options.Faults is { } faults)
                kestrel.ConfigureEndpointDefaults(listen => listen.Use(next => connection => faults.ServeAsync(next, connection)));

            kestrel.ListenAdmitting([.. urls.Select(EtcdEndpoint.From)], tls, also);
        });
        return builder;
    }

    private static void ConfigurePort(ListenOptions listen, ServerOptions options, SocketThreadCalls socketThread, PortTrafficFilter? traffic)
    {
        if (traffic is not null)
        {
            listen.Use(next => connection =>
            {
                connection.Features.Set(traffic);
                return next(connection);
            });
        }

        listen.Use(AuthorityHeaderRepair.On);
        if (options.GrpcKeepAliveMinTime > TimeSpan.Zero)
            listen.Use(new PingLimit(options.GrpcKeepAliveMinTime, TimeProvider.System).On);

        socketThread.Prepare(listen);
    }

    /// <summary>Holds requests back until the member has recovered, as etcd leaves them in the listener's queue.</summary>
    private static void UseWhenStarted(this WebApplication app, Task started) => app.Use(next => http =>
        started.IsCompletedSuccessfully ? next(http) : WaitAsync(started, next, http));

    private static async Task WaitAsync(Task started, RequestDelegate next, HttpContext http)
    {
        try
        {
            await started.WaitAsync(http.RequestAborted);
        }
        catch (EtcdErrorException) when (CallStatus.IsCall(http.Request))
        {
            // An aborted stream is Internal to gRPC clients, which retry only Unavailable.
            await CallStatus.EndAsync(http, EtcdErrors.Stopped.ToStatus());
            return;
        }
        catch (EtcdErrorException)
        {
            // The member stopped before it had started: drop the connection, as if nothing listened.
            http.Abort();
            return;
        }

        await next(http);
    }
}
