using System.Buffers;
using System.IO.Pipelines;
using System.Net.WebSockets;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Gateway;

/// <summary>
/// The gateway over a WebSocket, for browsers, which cannot stream a request body: each client message is JSON of the body,
/// and each response value is a message. The call ends with the connection. As in etcd (wsproxy), the token comes as sub-protocol
/// <c>Bearer, TOKEN</c>.
/// </summary>
internal static class WebSocketGateway
{
    private const string Bearer = "Bearer";
    private const int ReadBytes = 4096;

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    public static async Task ServeAsync(HttpContext http, GatewayRequestHandler gateway)
    {
        TakeToken(http, out string? protocol);
        using WebSocket socket = await http.WebSockets.AcceptWebSocketAsync(protocol);
        using var closed = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        http.RequestAborted = closed.Token;
        var body = new Pipe();
        Task reading = ReadAsync(socket, body.Writer, closed);
        try
        {
            await gateway.CallAsync(http, body.Reader, new SocketReply(socket, closed.Token));
            await CloseAsync(socket, reading);
        }
        catch (Exception e) when (e is OperationCanceledException or WebSocketException or IOException)
        {
            // The client is gone.
        }
        finally
        {
            await closed.CancelAsync();
            await body.Reader.CompleteAsync();
            await reading;
        }
    }

    private static void TakeToken(HttpContext http, out string? protocol)
    {
        string asked = http.Request.Headers.SecWebSocketProtocol.ToString();
        protocol = asked.StartsWith(Bearer, StringComparison.Ordinal) ? Bearer : null;
        int comma = asked.IndexOf(Bearer + ",", StringComparison.Ordinal);
        if (comma >= 0)
            http.Request.Headers.Authorization = Bearer + " " + asked[(comma + Bearer.Length + 1)..].Trim();
    }

    private static async Task ReadAsync(WebSocket socket, PipeWriter body, CancellationTokenSource closed)
    {
        try
        {
            while (true)
            {
                ValueWebSocketReceiveResult part = await socket.ReceiveAsync(body.GetMemory(ReadBytes), closed.Token);
                // Over HTTP/2, the thread that has received the bytes continues here.
                await Trampoline.LeaveAsync();
                if (part.MessageType == WebSocketMessageType.Close)
                    break;

                body.Advance(part.Count);
                if (part.EndOfMessage)
                    body.Write("\n"u8);

                // Once the body is no longer read, drop further messages, but keep waiting for the client's close.
                await body.FlushAsync(closed.Token);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or WebSocketException or IOException)
        {
            // Treat a broken connection like a close.
        }
        finally
        {
            await body.CompleteAsync();
        }

        await closed.CancelAsync();
    }

    /// <summary>Closes our side and briefly waits for the client's close, so that it can read what was sent before.</summary>
    private static async Task CloseAsync(WebSocket socket, Task reading)
    {
        using var limit = new CancellationTokenSource(CloseTimeout);
        if (socket.State is WebSocketState.Open or WebSocketState.CloseReceived)
            await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, statusDescription: null, limit.Token);

        await reading.WaitAsync(limit.Token);
    }

    private sealed class SocketReply(WebSocket socket, CancellationToken closed) : IGatewayReply
    {
        public Reservation? Memory { private get; set; }

        public Task WriteWholeAsync(int status, ReadOnlyMemory<byte> json) => WriteLineAsync(status, json);

        public Task WriteErrorAsync(Status status) => WriteLineAsync(JsonResponseFormatter.HttpStatus(status), JsonResponseFormatter.OfError(status));

        public async Task WriteLineAsync(int status, ReadOnlyMemory<byte> json)
        {
            Memory?.Sent(json.Length);
            Memory?.AwaitRead(json.Length);
            await socket.SendAsync(json, WebSocketMessageType.Text, endOfMessage: true, closed);
            Memory?.ClientRead();
        }
    }
}
