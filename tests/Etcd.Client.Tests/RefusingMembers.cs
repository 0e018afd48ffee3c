using System.Collections.Concurrent;
using System.Globalization;
using Etcd.Protocol.Errors;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Etcd.Client.Tests;

/// <summary>
/// Three scripted endpoints. The first two that are called refuse all calls, so a client meets both wherever it starts. The third answers
/// each call with the same message. Grants do not count, so that a keep-alive stream can be the first to be refused.
/// </summary>
internal sealed class RefusingMembers(EtcdError refusal, byte[] response) : IAsyncDisposable
{
    private readonly List<ScriptedServer> _servers = [];
    private readonly ConcurrentQueue<int> _calledPorts = new();

    public string Urls => string.Join(',', _servers.Select(server => server.Url));

    public int Refusals => _calledPorts.Count(Refuses);

    /// <summary>Whether the last call required a leader.</summary>
    public bool WasLeaderRequired { get; private set; }

    public static async Task<RefusingMembers> StartAsync(EtcdErrorId refusal, IMessage response)
    {
        var members = new RefusingMembers(EtcdErrors.All.Single(error => error.Id == refusal), response.ToByteArray());
        for (int i = 0; i < 3; i++)
            members._servers.Add(await ScriptedServer.StartAsync(HttpProtocols.Http2, members.AnswerAsync, TestContext.Current.CancellationToken));

        return members;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (ScriptedServer server in _servers)
            await server.DisposeAsync();
    }

    private bool Refuses(int port) => _calledPorts.Distinct().Take(2).Contains(port);

    private async Task AnswerAsync(HttpContext http)
    {
        if (http.Request.Path.Value is "/oncepb.KV/Position" or "/grpc.health.v1.Health/Check")
        {
            http.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        if (http.Request.Path != "/etcdserverpb.Lease/LeaseGrant")
            _calledPorts.Enqueue(http.Connection.LocalPort);

        WasLeaderRequired = http.Request.Headers["hasleader"] == "true";
        http.Response.ContentType = "application/grpc";
        if (Refuses(http.Connection.LocalPort))
        {
            http.Response.Headers.GrpcStatus = ((int)refusal.Code).ToString(CultureInfo.InvariantCulture);
            http.Response.Headers.GrpcMessage = refusal.Text;
            return;
        }

        await http.Request.Body.ReadExactlyAsync(new byte[1]);
        await http.Response.Body.WriteAsync((byte[])[0, 0, 0, 0, checked((byte)response.Length), .. response]);
        await http.Request.Body.CopyToAsync(Stream.Null);
        http.Response.AppendTrailer("grpc-status", "0");
    }
}
