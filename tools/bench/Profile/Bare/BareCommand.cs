using System.CommandLine;
using Etcd.Server.Api.Calls;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Hosting.SocketThread;
using Etcd.Server.Primitives;
using Grpc.AspNetCore.Server.Model;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Bench.Profile.Bare;

/// <summary>
/// The hidden command <c>bare</c>: Kestrel with the server's settings and threads, and as little as possible behind it. It prints its port. With a folder,
/// it serves <see cref="BareKv"/>; without one, <see cref="Echo"/>.
/// </summary>
internal static class BareCommand
{
    public const string Name = "bare";

    private static readonly Argument<string?> Folder = new("folder") { Arity = ArgumentArity.ZeroOrOne };

    public static Command Create()
    {
        var command = new Command(Name) { Folder };
        command.Hidden = true;
        command.SetAction((typed, stop) => RunAsync(typed.GetValue(Folder), stop));
        return command;
    }

    private static async Task RunAsync(string? folder, CancellationToken stop)
    {
        var store = new BareStore();
        using BareLog? log = folder is null ? null : new BareLog(folder, store);
        var socketThread = new SocketThreadCalls(SocketThreadLoad.OfProcess, static () => false, NullLogger.Instance);
        WebApplicationBuilder builder = ClientServer.NewBuilder(
            NullLoggerFactory.Instance, [EtcdUrl.Parse("http://127.0.0.1:0")], new ServerOptions(), tls: null, socketThread.Prepare);
        builder.Services.Configure<EtcdListenerOptions>(listeners => listeners.PrepareConnections = socketThread.Prepare);
        if (log is not null)
        {
            builder.Services.AddGrpc().AddServiceOptions<BareKv>(static service => service.SuppressCreatingService = true);
            builder.Services.AddSingleton<IServiceMethodProvider<BareKv>>(new BareKv(log, store));
        }

        await using WebApplication app = builder.Build();
        app.UseStreamReuseWorkaround();
        socketThread.Prepare(app);
        if (log is null)
            app.Run(Echo.AnswerAsync);
        else
            ServeKv(app);

        await app.StartAsync(stop);
        Console.WriteLine(app.Services.GetRequiredService<IBoundEndpoints>().Endpoints[0].Port);
        await app.WaitForShutdownAsync(stop);
    }

    /// <summary>Ahead of routing, as the server does.</summary>
    private static void ServeKv(WebApplication app)
    {
        var routes = new CallRoutes(app.Services.GetRequiredService<EndpointDataSource>(), static (http, route) => route.Endpoint.RequestDelegate!(http));
        app.Use(next => http => routes.InvokeAsync(next, http));
        app.UseRouting();
        app.MapGrpcService<BareKv>();
    }
}
