using System.Net;
using Google.Protobuf;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Tests;

/// <summary>A server on a free port that says what the test wants: by a gRPC service, or byte by byte.</summary>
internal sealed class ScriptedServer : IAsyncDisposable
{
    private readonly WebApplication _server;

    private ScriptedServer(WebApplication server) => _server = server;

    public string Url => _server.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses.Single();

    public static Task<ScriptedServer> StartAsync<TService>(TService service, CancellationToken cancellation)
        where TService : class =>
        StartAsync(
            HttpProtocols.Http2,
            services =>
            {
                services.AddSingleton(service);
                services.AddGrpc();
            },
            server => server.MapGrpcService<TService>(),
            cancellation);

    public static Task<ScriptedServer> StartAsync(HttpProtocols protocols, RequestDelegate answer, CancellationToken cancellation, int port = 0) =>
        StartAsync(protocols, _ => { }, server => server.Run(answer), cancellation, port);

    /// <summary>Completes a unary call with a short message.</summary>
    public static async Task RespondAsync(HttpContext http, IMessage response)
    {
        http.Response.ContentType = "application/grpc";
        await http.Response.Body.WriteAsync((byte[])[0, 0, 0, 0, checked((byte)response.CalculateSize()), .. response.ToByteArray()]);
        http.Response.AppendTrailer("grpc-status", "0");
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    public static async Task<ScriptedServer> StartAsync(
        HttpProtocols protocols, Action<IServiceCollection> addServices, Action<WebApplication> map, CancellationToken cancellation, int port = 0)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port, listen => listen.Protocols = protocols));
        builder.Logging.ClearProviders();
        addServices(builder.Services);
        WebApplication server = builder.Build();
        map(server);
        await server.StartAsync(cancellation);
        return new ScriptedServer(server);
    }
}
