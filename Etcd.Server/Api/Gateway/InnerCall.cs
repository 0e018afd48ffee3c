using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Pipelines;
using System.Runtime.InteropServices;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Estimates;
using Etcd.Server.Api.Calls;
using Etcd.Server.Primitives;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Api.Gateway;

/// <summary>
/// A gRPC call within this process, without a connection: the same endpoint as a client's call, with the same admission checks,
/// metrics and bytes. One task writes requests and one reads responses, while <see cref="RunAsync"/> runs the service.
/// Dispose it when done.
/// </summary>
internal sealed class InnerCall : IAsyncDisposable
{
    /// <summary>How often a response is in memory: as bytes, as a message, as JSON and, for a stream, in the connection's buffers.</summary>
    public const int ResponseCopies = 4;

    private const int FrameHeadBytes = 5;

    private const string GrpcContent = "application/grpc";

    private readonly Pipe _requests = new();
    private readonly Pipe _responses = new();
    private readonly CancellationTokenSource _aborted;
    private readonly HttpContext _http;
    private readonly InnerResponse _response;
    private readonly HttpResponseFeature _head = new();
    private readonly CallRoute _route;
    private readonly Reservation _memory;
    private Task _running = Task.CompletedTask;

    /// <summary>Prepares a call.</summary>
    /// <param name="outer">The HTTP request behind the call; if it is aborted, so is the call.</param>
    /// <param name="path">The method's path.</param>
    /// <param name="route">The method's route.</param>
    /// <param name="memory">Its reservation, which the service shares. Here, even a response that the service streams is held in full.</param>
    public InnerCall(HttpContext outer, string path, CallRoute route, Reservation memory)
    {
        _route = route;
        _memory = memory;
        _aborted = CancellationTokenSource.CreateLinkedTokenSource(outer.RequestAborted);
        _response = new InnerResponse(_responses.Writer, _aborted);
        var features = new FeatureCollection();
        features.Set<IHttpRequestFeature>(new HttpRequestFeature
        {
            Method = HttpMethods.Post,
            Path = path,
            // Required by gRPC.
            Protocol = HttpProtocol.Http2,
            Scheme = outer.Request.Scheme,
            Headers = GatewayMetadata.Of(outer),
        });
        features.Set<IRequestBodyPipeFeature>(new InnerRequestBody(_requests.Reader));
        features.Set<IHttpResponseFeature>(_head);
        features.Set<IHttpResponseBodyFeature>(_response);
        features.Set<IHttpResponseTrailersFeature>(_response);
        features.Set<IHttpRequestLifetimeFeature>(_response);
        features.Set<IHttpResetFeature>(_response);
        features.Set(memory);
        // Leave out the TLS feature: the certificate of a gateway client names no user, as in etcd, whose gateway uses its own.
        features.Set(outer.Features.Get<IHttpConnectionFeature>());
        _http = new DefaultHttpContext(features) { RequestServices = outer.RequestServices };
        _http.Request.ContentType = GrpcContent;
        _http.Request.Host = outer.Request.Host;
        _http.SetEndpoint(route.Endpoint);
    }

    /// <summary>Whether responses wait for memory instead of being refused.</summary>
    public bool IsStream { get; init; }

    /// <summary>Canceled when the call is aborted.</summary>
    public CancellationToken Aborted => _response.RequestAborted;

    /// <summary>The call's final status; read it after the last response.</summary>
    public Status Status
    {
        get
        {
            IHeaderDictionary ended = _http.Response.Headers.GrpcStatus.Count > 0 ? _http.Response.Headers : _response.Trailers;
            return int.TryParse(ended.GrpcStatus, NumberStyles.None, CultureInfo.InvariantCulture, out int code)
                ? StatusOf((StatusCode)code, Uri.UnescapeDataString(ended.GrpcMessage.ToString()))
                : new Status(StatusCode.Cancelled, "context canceled");
        }
    }

    /// <summary>Maps the gRPC package's text for an exceeded deadline to etcd's.</summary>
    private static Status StatusOf(StatusCode code, string text) =>
        new(code, code == StatusCode.DeadlineExceeded && text == "Deadline Exceeded" ? "context deadline exceeded" : text);

    /// <summary>Starts the service.</summary>
    public void Start(Func<HttpContext, CallRoute, Task> serve) => _running = RunAsync(serve);

    public async ValueTask SendAsync(IMessage request)
    {
        Write(request);
        await _requests.Writer.FlushAsync(Aborted);
    }

    public ValueTask EndRequestsAsync() => _requests.Writer.CompleteAsync();

    /// <summary>Aborts the call: cancels the service and ends the responses.</summary>
    public Task CancelAsync() => _aborted.CancelAsync();

    /// <summary>Reads the next response; null at the end. It keeps its memory until <see cref="Release"/> or the end of the call.</summary>
    /// <param name="type">The type of the response.</param>
    /// <param name="mayRefuse">Whether to fail if there is not enough memory.</param>
    /// <exception cref="EtcdErrorException">There is not enough memory.</exception>
    public async ValueTask<IMessage?> ReadAsync(MessageDescriptor type, bool mayRefuse)
    {
        byte[] head = new byte[FrameHeadBytes];
        if (!await TryFillAsync(head))
            return null;

        int length = BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(1));
        await ReserveAsync((long)ResponseCopies * length, mayRefuse);
        byte[] message = LargeArrayAllocator.Bytes(length);
        if (!await TryFillAsync(message))
            return null;

        // As objects and as JSON, a small key-value or event takes far more memory than its bytes. A slight excess fits into the headroom
        // that the reservation had to leave. Refusing it could fail every range of a burst after its work was already done.
        long parsed = Math.Max(length, MessageSize.Of(message, type));
        await ReserveAsync(((ResponseCopies - 1L) * length) + parsed, mayRefuse && parsed > length + (length / 4L));
        return type.Parser.ParseFrom(message);
    }

    /// <summary>Releases the memory of the last response.</summary>
    public void Release() => _memory.Release(MemoryUse.Unsent);

    /// <summary>Releases the fair-share slot and the copies of a unary response once it is JSON, because its client may read it slowly.</summary>
    public void KeepOnly(ReadOnlyMemory<byte> text)
    {
        _memory.ReleaseFairShareSlot();
        if (MemoryMarshal.TryGetArray(text, out ArraySegment<byte> buffer))
            _memory.Set(MemoryUse.Unsent, Math.Min(_memory[MemoryUse.Unsent], buffer.Array!.Length));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        // Cancel the service before waiting for it: it may be blocked.
        await _aborted.CancelAsync();
        await _requests.Writer.CompleteAsync();
        await _responses.Reader.CompleteAsync();
        await _running;
        _aborted.Dispose();
    }

    private async ValueTask<bool> TryFillAsync(Memory<byte> rest)
    {
        while (!rest.IsEmpty)
        {
            ReadResult result = await _responses.Reader.ReadAsync(CancellationToken.None);
            ReadOnlySequence<byte> taken = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, rest.Length));
            taken.CopyTo(rest.Span);
            rest = rest[(int)taken.Length..];
            _responses.Reader.AdvanceTo(taken.End);
            if (result.IsCompleted && !rest.IsEmpty)
                return false;
        }

        return true;
    }

    private async ValueTask ReserveAsync(long bytes, bool mayRefuse)
    {
        if (!mayRefuse)
        {
            _memory.Set(MemoryUse.Unsent, bytes);
        }
        else if (!IsStream)
        {
            _memory.Hold(MemoryUse.Unsent, bytes);
        }
        else if (!_memory.TryHold(MemoryUse.Unsent, bytes))
        {
            // The call holds events whose memory others may wait for, so it counts as stalled meanwhile.
            _memory.AwaitRead();
            await _memory.HoldAsync(MemoryUse.Unsent, bytes, Aborted);
            _memory.ClientRead();
        }
    }

    private void Write(IMessage request)
    {
        PipeWriter output = _requests.Writer;
        Span<byte> head = output.GetSpan(FrameHeadBytes);
        head[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(head[1..], request.CalculateSize());
        output.Advance(FrameHeadBytes);
        request.WriteTo(output);
    }

    private async Task RunAsync(Func<HttpContext, CallRoute, Task> serve)
    {
        // Let the caller start reading while the service runs.
        await Task.Yield();
        try
        {
            await serve(_http, _route);
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or InvalidOperationException)
        {
            // The call was aborted; the reader will find no status.
        }
        finally
        {
            await _responses.Writer.CompleteAsync();
            await _requests.Reader.CompleteAsync();
        }
    }
}
