using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Pipelines;
using Etcd.Protocol.Errors;
using Etcd.Server.Api.Calls;
using Google.Protobuf;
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
    private const int FrameHeadBytes = 5;

    // A small key-value or event grows far more than its bytes do, as objects and as JSON.
    private const int FieldOverheadBytes = 64;

    private const string GrpcContent = "application/grpc";

    private readonly Pipe _requests = new();
    private readonly Pipe _responses = new();
    private readonly CancellationTokenSource _aborted;
    private readonly HttpContext _http;
    private readonly InnerResponse _response;
    private readonly InnerResponseHead _head = new();
    private readonly CallRoute _route;
    private readonly MessageBudget _budget;
    private readonly HttpContext _outer;
    private Task _running = Task.CompletedTask;
    private IDisposable? _held;

    /// <summary>Prepares a call.</summary>
    /// <param name="outer">The HTTP request behind the call; if it is aborted, so is the call.</param>
    /// <param name="path">The method's path.</param>
    /// <param name="route">The method's route.</param>
    /// <param name="budget">The memory limit for responses: even if the service streams one, it is whole here.</param>
    public InnerCall(HttpContext outer, string path, CallRoute route, MessageBudget budget)
    {
        _outer = outer;
        _route = route;
        _budget = budget;
        _aborted = CancellationTokenSource.CreateLinkedTokenSource(outer.RequestAborted);
        _response = new InnerResponse(_responses.Writer, _aborted, outer);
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
        // Leave out the TLS feature: the certificate of a gateway client names no user, as in etcd, whose gateway uses its own.
        features.Set(outer.Features.Get<IHttpConnectionFeature>());
        _http = new DefaultHttpContext(features) { RequestServices = outer.RequestServices };
        _http.Request.ContentType = GrpcContent;
        _http.Request.Host = outer.Request.Host;
        _http.SetEndpoint(route.Endpoint);
    }

    /// <summary>Longer responses are refused, unless they report a write.</summary>
    public long ResponseBytesMax { get; init; } = long.MaxValue;

    /// <summary>Whether responses wait for memory instead of being refused.</summary>
    public bool IsStream { get; init; }

    /// <summary>Cancelled when the call is aborted.</summary>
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

    /// <summary>Reads the next response; null at the end. A long one reserves memory until <see cref="GiveBack"/> or the end of the call.</summary>
    /// <param name="parser">Parses the response.</param>
    /// <param name="mayRefuse">Whether to fail if there is not enough memory.</param>
    /// <exception cref="EtcdErrorException">There is not enough memory.</exception>
    public async ValueTask<IMessage?> ReadAsync(MessageParser parser, bool mayRefuse)
    {
        while (true)
        {
            ReadResult result = await _responses.Reader.ReadAsync(CancellationToken.None);
            ReadOnlySequence<byte> buffer = result.Buffer;
            if (buffer.Length >= FrameHeadBytes)
                _held ??= await ReserveAsync(LengthOf(buffer), mayRefuse);

            if (TryTake(ref buffer, out ReadOnlySequence<byte> message))
            {
                if (mayRefuse && HasTooManyFields(message))
                    throw EtcdErrors.RequestTooLarge.ToException();

                IMessage response = parser.ParseFrom(message);
                _responses.Reader.AdvanceTo(buffer.Start);
                return response;
            }

            _responses.Reader.AdvanceTo(buffer.Start, buffer.End);
            if (result.IsCompleted)
                return null;
        }
    }

    /// <inheritdoc cref="MessageBudget.Renew"/>
    public void Renew() => _budget.Renew(_held);

    /// <summary>Releases the memory of the last response.</summary>
    public void GiveBack()
    {
        _held?.Dispose();
        _held = null;
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        GiveBack();
        // Cancel the service before waiting for it: it may be blocked.
        await _aborted.CancelAsync();
        await _requests.Writer.CompleteAsync();
        await _responses.Reader.CompleteAsync();
        await _running;
        await _head.CompleteAsync();
        _aborted.Dispose();
    }

    private static bool TryTake(ref ReadOnlySequence<byte> buffer, out ReadOnlySequence<byte> message)
    {
        message = default;
        if (buffer.Length < FrameHeadBytes)
            return false;

        uint length = LengthOf(buffer);
        if (buffer.Length < FrameHeadBytes + (long)length)
            return false;

        message = buffer.Slice(FrameHeadBytes, length);
        buffer = buffer.Slice(message.End);
        return true;
    }

    private static uint LengthOf(in ReadOnlySequence<byte> buffer)
    {
        Span<byte> head = stackalloc byte[FrameHeadBytes];
        buffer.Slice(0, FrameHeadBytes).CopyTo(head);
        return BinaryPrimitives.ReadUInt32BigEndian(head[1..]);
    }

    private bool HasTooManyFields(in ReadOnlySequence<byte> message)
    {
        long fieldsLeft = (ResponseBytesMax - message.Length) / FieldOverheadBytes;
        if (fieldsLeft >= message.Length)
            return false;

        using var fields = new CodedInputStream(PipeReader.Create(message).AsStream());
        for (; fields.ReadTag() != 0; fieldsLeft--)
            fields.SkipLastField();

        return fieldsLeft < 0;
    }

    private async ValueTask<IDisposable?> ReserveAsync(uint length, bool mayRefuse)
    {
        if (mayRefuse && length > ResponseBytesMax)
            throw EtcdErrors.RequestTooLarge.ToException();

        return IsStream ? await _budget.TakeAsync(length, _outer, Aborted) : _budget.Take(length, _outer, mayRefuse);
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
        // Let the caller continue to reading while the service runs.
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
