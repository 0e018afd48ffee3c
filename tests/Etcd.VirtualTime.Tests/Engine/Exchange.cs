using System.Buffers.Binary;
using System.Globalization;
using System.IO.Pipelines;
using System.Threading.Channels;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Testing;
using Etcd.Server.Api.Gateway;
using Etcd.TestKit.Network;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>One gRPC call as bytes, from a client to a member's call pipeline. It fails with the exceptions of Grpc.Net.Client.</summary>
internal sealed class Exchange : IDisposable
{
    private const int FrameHead = 5;

    private readonly VirtualProcess _client;
    private readonly EndpointLink _link;
    private readonly Pipe _requests = new(new PipeOptions(pauseWriterThreshold: 0));
    private readonly Channel<byte[]> _responses = Channel.CreateUnbounded<byte[]>();
    private readonly CancellationTokenSource _aborted = new();
    private readonly Queue<Action> _toServer = new();
    private readonly Queue<Action> _toClient = new();
    private readonly List<IDisposable> _registrations = [];
    private readonly Queue<Action> _outbound = new();
    private readonly Queue<Action> _inbound = new();
    private readonly long _readyAt;
    private bool _isBroken;

    public Exchange(VirtualProcess client, EndpointLink link, string method, CallOptions options, Predicate<Exchange> admits, long readyAt)
    {
        ObjectDisposedException.ThrowIf(link.Closed.IsCancellationRequested, this);
        (_client, _link, _readyAt) = (client, link, readyAt);
        Port = World.PortAt(link.Address) is { IsRefusing: false, Member.Running: not null } open ? open : null;
        if (options.Deadline is { } deadline && deadline != DateTime.MaxValue)
        {
            TimeSpan left = deadline > client.DeadlineNow ? deadline - client.DeadlineNow : TimeSpan.Zero;
            _registrations.Add(World.After(left, () => client.Run(() => Abort(new Status(StatusCode.DeadlineExceeded, "")))));
        }

        Port?.Member.Calls.Add(this);
        Port?.Methods.Add(method);
        if (Port is null)
            World.Send(0, () => client.Run(Refuse));
        else
            ToServer(method.Length, () => World.Observe(admits(this) ? ServeAsync(method, options.Headers ?? []) : Task.CompletedTask));
        _registrations.Add(link.Closed.UnsafeRegister(_ => Dispose(), null));
        _registrations.Add(options.CancellationToken.UnsafeRegister(_ => Dispose(), null));
    }

    /// <summary>Null if the connection was refused.</summary>
    public VirtualPort? Port { get; }

    /// <summary>Null while the call runs.</summary>
    public Status? Status { get; private set; }

    public Metadata Trailers { get; } = [];

    private World World => _client.World;

    public void Write(ReadOnlySpan<byte> message)
    {
        byte[] frame = [.. new byte[FrameHead], .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        if (Status is null)
            ToServer(frame.Length, () => _ = _requests.Writer.WriteAsync(frame).AsTask());
    }

    public void EndRequests() => ToServer(0, () => _requests.Writer.Complete());

    /// <returns>Null at the end of a successful call.</returns>
    public async Task<byte[]?> ReadAsync(CancellationToken cancellation)
    {
        using (cancellation.UnsafeRegister(_ => Dispose(), null))
            await _responses.Reader.WaitToReadAsync(CancellationToken.None);
        return _responses.Reader.TryRead(out byte[]? message) || Status!.Value.StatusCode == StatusCode.OK ? message : throw new RpcException(Status.Value, Trailers);
    }

    /// <summary>Delivers what the port has held back.</summary>
    public void Resume()
    {
        World.Send(0, DeliverToServer);
        World.Send(0, () => _client.Run(DeliverToClient));
    }

    /// <summary>Ends the call on both sides, as a connection reset does. Messages under way are lost.</summary>
    public void Break()
    {
        _isBroken = true;
        EndAtServer();
        World.Send(0, () => _client.Run(() => End(new Status(StatusCode.Unavailable, "", new IOException("Connection reset by peer")))));
    }

    public void Dispose() => Abort(new Status(StatusCode.Cancelled, "Call canceled by the client."));

    private void Abort(Status status)
    {
        if (End(status))
            ToServer(0, EndAtServer);
    }

    private void Refuse()
    {
        _link.Refused();
        End(new Status(StatusCode.Unavailable, "", new HttpRequestException(HttpRequestError.ConnectionError, "Connection refused")));
    }

    private bool End(Status status)
    {
        Status ??= status;
        _registrations.ForEach(static registration => registration.Dispose());
        return _responses.Writer.TryComplete();
    }

    private void EndAtServer()
    {
        Port!.Member.Calls.Remove(this);
        _ = _aborted.CancelAsync();
        _requests.Writer.Complete(new IOException("The client reset the request stream."));
    }

    private void ToServer(int bytes, Action arrive) => Travel(_outbound, TimeSpan.FromTicks(Math.Max(0, _readyAt - _client.GetTimestamp())), () =>
    {
        _toServer.Enqueue(arrive);
        World.Send(bytes, DeliverToServer);
    });

    private void ToClient(int bytes, Action arrive) => Travel(_inbound, TimeSpan.Zero, () =>
    {
        _toClient.Enqueue(() => _link.Received(FrameHead + bytes));
        _toClient.Enqueue(arrive);
        World.Send(bytes, () => _client.Run(DeliverToClient));
    });

    // Each timer takes the oldest message, so they stay in order even if the link changes.
    private void Travel(Queue<Action> underWay, TimeSpan wait, Action arrive)
    {
        TimeSpan delay = wait + _client.Link.Latency + (Port?.Latency() ?? TimeSpan.Zero);
        underWay.Enqueue(arrive);
        if (delay == TimeSpan.Zero)
            underWay.Dequeue()();
        else
            World.After(delay, () => underWay.Dequeue()());
    }

    private void DeliverToServer() => Deliver(_toServer, ProxyDirection.ToServer);

    private void DeliverToClient() => Deliver(_toClient, ProxyDirection.ToClient);

    private void Deliver(Queue<Action> messages, ProxyDirection direction)
    {
        while (!_isBroken && Port?.Held.HasFlag(direction) == false && messages.TryDequeue(out Action? arrive))
            arrive();
    }

    private async Task ServeAsync(string method, Metadata headers)
    {
        var body = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        var response = new InnerResponse(body.Writer, _aborted);
        var http = new DefaultHttpContext { Request = { Method = "POST", Path = method, Protocol = "HTTP/2", ContentType = "application/grpc" } };
        http.Features.Set<IRequestBodyPipeFeature>(new InnerRequestBody(_requests.Reader));
        http.Features.Set<IHttpResponseBodyFeature>(response);
        http.Features.Set<IHttpResponseTrailersFeature>(response);
        http.Features.Set<IHttpRequestLifetimeFeature>(response);
        foreach (Metadata.Entry header in headers)
            http.Request.Headers[header.Key] = header.Value;
        Task sending = SendResponsesAsync(body.Reader.AsStream());
        try
        {
            await Port!.Member.ServeAsync(http);
        }
        catch (Exception e) when (_aborted.IsCancellationRequested && e is OperationCanceledException or IOException or EtcdErrorException)
        {
            // Kestrel ignores these once the client is gone.
        }

        await body.Writer.CompleteAsync();
        await sending;
        IHeaderDictionary ending = http.Response.Headers.GrpcStatus.Count > 0 ? http.Response.Headers : response.Trailers;
        ToClient(0, () =>
        {
            Port!.Member.Calls.Remove(this);
            foreach (string name in ending.Keys)
                Trailers.Add(name, ending[name].ToString());
            End(int.TryParse(ending.GrpcStatus, CultureInfo.InvariantCulture, out int code)
                ? new Status((StatusCode)code, Uri.UnescapeDataString(ending.GrpcMessage.ToString()))
                : new Status(StatusCode.Unavailable, "", new IOException("The server reset the stream.")));
        });
    }

    private async Task SendResponsesAsync(Stream body)
    {
        await using (body)
        {
            byte[] head = new byte[FrameHead];
            while (await body.ReadAtLeastAsync(head, FrameHead, throwOnEndOfStream: false) == FrameHead)
            {
                byte[] message = new byte[BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(1))];
                if (await body.ReadAtLeastAsync(message, message.Length, throwOnEndOfStream: false) == message.Length)
                    ToClient(message.Length, () => _responses.Writer.TryWrite(message));
            }
        }
    }
}
