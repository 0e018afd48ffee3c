using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Etcd.Bench.Profile.Bare.Cluster;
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

    public static readonly Option<bool> Leads = new("--leads") { Description = "first print a port, and wait there for two followers" };
    public static readonly Option<int?> Follows = new("--follows") { Description = "that port of the leader" };

    private static readonly Argument<string?> Folder = new("folder") { Arity = ArgumentArity.ZeroOrOne };

    public static Command Create()
    {
        var command = new Command(Name) { Folder, Leads, Follows };
        command.Hidden = true;
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task RunAsync(ParseResult typed, CancellationToken stop)
    {
        using BareMember? member = typed.GetValue(Folder) is { } folder ? NewMember(folder, typed) : null;
        var socketThread = new SocketThreadCalls(SocketThreadLoad.OfProcess, () => member is BareReplica, NullLogger.Instance);
        WebApplicationBuilder builder = ClientServer.NewBuilder(
            NullLoggerFactory.Instance, [EtcdUrl.Parse("http://127.0.0.1:0")], new ServerOptions(), tls: null, socketThread.Prepare);
        builder.Services.Configure<EtcdListenerOptions>(listeners => listeners.PrepareConnections = socketThread.Prepare);
        if (member is not null)
        {
            builder.Services.AddGrpc().AddServiceOptions<BareKv>(static service => service.SuppressCreatingService = true);
            builder.Services.AddSingleton<IServiceMethodProvider<BareKv>>(new BareKv(member));
        }

        await using WebApplication app = builder.Build();
        app.UseStreamReuseWorkaround();
        socketThread.Prepare(app);
        if (member is null)
            app.Run(Echo.AnswerAsync);
        else
            ServeKv(app);

        await app.StartAsync(stop);
        Console.WriteLine(app.Services.GetRequiredService<IBoundEndpoints>().Endpoints[0].Port);
        await app.WaitForShutdownAsync(stop);
    }

    private static BareMember NewMember(string folder, ParseResult typed)
    {
        if (typed.GetValue(Follows) is int leaderPort)
            return new BareFollower(folder, BareLink.Connect(leaderPort));

        if (!typed.GetValue(Leads))
            return new BareMember(folder);

        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Console.WriteLine(((IPEndPoint)listener.LocalEndpoint).Port);
        return new BareLeader(folder, BareLink.Accept(listener), BareLink.Accept(listener));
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
