using System.Buffers.Binary;
using System.CommandLine;
using System.IO.Pipelines;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Hosting.SocketThread;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Bench.Profile;

/// <summary>
/// The hidden command <c>echo</c>: Kestrel with the server's settings and threads, and nothing behind it, not even the gRPC library. It prints its port, and answers
/// each call with a message as long as that of a range.
/// </summary>
internal static class EchoCommand
{
    public const string Name = "echo";

    private const int PrefixBytes = 5;
    private const int MessageBytes = 300;

    public static Command Create()
    {
        var command = new Command(Name) { Hidden = true };
        command.SetAction((_, stop) => RunAsync(stop));
        return command;
    }

    private static async Task RunAsync(CancellationToken stop)
    {
        byte[] answer = new byte[PrefixBytes + MessageBytes];
        BinaryPrimitives.WriteInt32BigEndian(answer.AsSpan(1), MessageBytes);
        WebApplicationBuilder builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Services.Configure<SocketTransportOptions>(KestrelDefaults.Apply);
        builder.WebHost.UseKestrelCore();
        var socketThread = new SocketThreadCalls(SocketThreadLoad.OfProcess, static () => false, NullLogger.Instance);
        builder.Services.AddEtcdListeners(listeners => listeners.PrepareConnections = socketThread.Prepare);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            KestrelDefaults.Apply(kestrel);
            kestrel.ListenAdmitting([EtcdEndpoint.From(EtcdUrl.Parse("http://127.0.0.1:0"))], tls: null, socketThread.Prepare);
        });
        await using WebApplication app = builder.Build();
        socketThread.Prepare(app);
        app.Run(http => AnswerAsync(http, answer));
        await app.StartAsync(stop);
        Console.WriteLine(app.Services.GetRequiredService<IBoundEndpoints>().Endpoints[0].Port);
        await app.WaitForShutdownAsync(stop);
    }

    private static async Task AnswerAsync(HttpContext http, byte[] answer)
    {
        ReadResult read;
        do
        {
            read = await http.Request.BodyReader.ReadAsync();
            http.Request.BodyReader.AdvanceTo(read.Buffer.End);
        }
        while (!read.IsCompleted);

        // Nothing is flushed before the end, so that headers, message and trailers are sent together.
        http.Response.ContentType = "application/grpc";
        await http.Response.StartAsync();
        answer.CopyTo(http.Response.BodyWriter.GetSpan(answer.Length));
        http.Response.BodyWriter.Advance(answer.Length);
        http.Response.AppendTrailer("grpc-status", "0");
    }
}
