using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using Etcd.Protocol.Errors;
using Etcd.Server.Admission.Estimates;
using Google.Protobuf.Reflection;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Etcd.Server.Admission.Calls;

/// <summary>
/// Ties a <see cref="Reservation"/> to an HTTP request: a gRPC call, a call of the gateway, or any other. Every request passes here before its
/// handler runs, and is counted until its client has read the response.
/// </summary>
internal sealed class CallScope : IReservationHolder, IDisposable
{
    // Shorter messages cannot grow beyond what a slot covers by much, and measuring one needs its descriptor.
    private const int MeasuredBytesMin = 256;

    // Larger than typical headers that include a JWT.
    private const int LongHeadersBytes = 6 * 1024;

    // gRPC passes no call context to parsers or to decompression, so they find the call here.
    private static readonly AsyncLocal<CallScope?> Ambient = new();

    // Kestrel reuses the context for another request, so other threads may touch it only until this one has ended.
    private readonly Lock _gate = new();
    private readonly AdmissionControl _control;
    private readonly MethodPolicy _policy;
    private HttpContext? _http;
    private PipeReader? _request;
    private ResponseBody? _response;
    private Tuple<Refusal, TimeSpan?>? _refusal;
    private bool _isCompressed;
    private bool _hasLongHeaders;

    private CallScope(HttpContext http, AdmissionControl control, MethodPolicy policy, Caller caller) =>
        (_http, _control, _policy, Caller) = (http, control, policy, caller);

    /// <summary>The reservation of the current call, provided that the call has invoked <see cref="BecomeAmbient"/>.</summary>
    public static Reservation? AmbientMemory => Ambient.Value?.Memory;

    public Reservation Memory { get; private set; } = null!;

    /// <inheritdoc/>
    public Caller? Caller { get; }

    /// <inheritdoc/>
    public string Address
    {
        get
        {
            lock (_gate)
                return _http?.Connection is { RemoteIpAddress: { } ip } connection ? new IPEndPoint(ip, connection.RemotePort).ToString() : "";
        }
    }

    public bool WasRefused => _refusal is not null;

    /// <summary>Admits a request, before anything of its body is read.</summary>
    /// <returns>Null if it is refused. The headers of its response then say why.</returns>
    public static CallScope? Open(HttpContext http, AdmissionControl control, MethodPolicy policy, Caller caller, out EtcdError? refusal)
    {
        if (control.UnusedConnections > 0)
            http.Features.Get<ConnectionScope>()?.MarkUsed();

        var scope = new CallScope(http, control, policy, caller);
        refusal = control.Open(policy.SlotPool, scope) is { } memory ? scope.Begin(memory) : EtcdErrors.TooManyRequests;
        if (refusal is null)
            return scope;

        scope.WriteRefusal(http.Response.Headers);
        scope.Memory?.Dispose();
        return null;
    }

    /// <summary>Reserves memory for the current call's request, once as a parsed message and once as a command.</summary>
    /// <returns>
    /// The bytes to parse. A long request is copied into one segment: Google.Protobuf would join a string that spans segments in an array of the
    /// shared pool, which keeps one array of each size for every thread, outside any reservation.
    /// </returns>
    /// <exception cref="EtcdErrorException">There is not enough memory.</exception>
    public static ReadOnlySequence<byte> ReserveParsed(DeserializationContext request, Func<MessageDescriptor> type)
    {
        ReadOnlySequence<byte> bytes = request.PayloadAsReadOnlySequence();
        if (request.PayloadLength < MeasuredBytesMin || Ambient.Value is not { } scope)
            return bytes;
        if (request.PayloadLength > scope._policy.RequestBytesMax)
            throw scope._control.Refuse(Refusal.CallSize, scope.Memory).ToException();

        bytes = bytes.IsSingleSegment ? bytes : new(bytes.ToArray());
        scope.Memory.Hold(MemoryUse.Request, (2 * bytes.Length) + MessageSize.Of(bytes.FirstSpan, type()));
        return bytes;
    }

    public void BecomeAmbient() => Ambient.Value = this;

    /// <inheritdoc/>
    public void Explain(Refusal reason, TimeSpan? retryAfter) => _refusal = Tuple.Create(reason, retryAfter);

    /// <summary>Adds the last refusal, if there was one, to the headers or trailers of an error.</summary>
    public void WriteRefusal(IHeaderDictionary ending)
    {
        if (_refusal is not var (reason, retryAfter) || ending.IsReadOnly)
            return;

        ending[LimitTrailer.Key] = RefusalRecorder.LabelOf(reason);
        if (retryAfter is { } pause)
            ending[LimitTrailer.RetryAfterKey] = ((int)Math.Min(Math.Ceiling(pause.TotalMilliseconds), int.MaxValue)).ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Registers the request body that the call reads, so that an eviction can interrupt a read.</summary>
    public void SetRequestBody(PipeReader request) => _request = request;

    /// <summary>Counts gRPC messages as they arrive, and the responses.</summary>
    public void CountMessages(int messageBytesMax, Predicate<HttpRequest> isShortCall)
    {
        HttpRequest request = _http!.Request;
        SetRequestBody(request.BodyReader);
        var body = new RequestBody(request, Memory, _policy.Type, messageBytesMax, isShortCall);
        _isCompressed = request.Headers.GrpcEncoding.Count > 0;
        if (_policy.ParsesRequests || _isCompressed)
            BecomeAmbient();

        // Last, because replacing a feature empties the context's caches.
        CountResponses(_policy.Type);
        _http.Features[typeof(IRequestBodyPipeFeature)] = body;
    }

    /// <summary>Counts the response, and passes it on at the client's pace.</summary>
    /// <param name="method">The type of a gRPC call; null for plain HTTP.</param>
    public void CountResponses(MethodType? method = null) =>
        _response = ResponseBody.Install(_http!, Memory, method == MethodType.DuplexStreaming ? _control.Budget.WindowBytes : 0, method);

    /// <summary>Waits until the client has read all but the end of the response, and then releases everything.</summary>
    public Task EndAsync()
    {
        if (_response?.TryFinish(Math.Min(_control.Budget.BufferBytes, ResponseBody.ChunkBytes)) == false)
            return FinishAsync();

        Dispose();
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public void Evict()
    {
        lock (_gate)
        {
            // A call that waits for its request has had no effect, and can still get a status.
            if (Memory is { AwaitsRequest: true, AwaitsRead: false })
                (_http is null ? null : _request)?.CancelPendingRead();
            else if (_policy.Type is MethodType.ServerStreaming or MethodType.DuplexStreaming && _http?.Features.Get<IHttpResetFeature>() is { } stream)
                stream.Reset((int)ResetCode.RefusedStream);
            else
                _http?.Abort();
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        HttpContext? http;
        lock (_gate)
            (http, _http) = (_http, null);

        _response?.End();

        if (http is not null && (_isCompressed || _hasLongHeaders))
            Forget(http);
        if (_control.BlockedConnections > 0)
            http?.Features.Get<ConnectionScope>()?.ChargeUnsent(SlotPool.CallBytes + (_response?.UnflushedBytes ?? 0));

        Memory.Dispose();
    }

    /// <summary>
    /// Clears references that would outlive the call. Kestrel pools a stream with its headers and features, and gRPC's feature keeps a
    /// decompressed message that was refused or malformed.
    /// </summary>
    private static void Forget(HttpContext http)
    {
        http.Features.Set<IServerCallContextFeature>(null);
        foreach (string name in http.Request.Headers.Keys.ToArray())
            http.Request.Headers.Remove(name);
    }

    private static long BytesOf(IHeaderDictionary headers)
    {
        long bytes = 0;
        foreach ((string name, StringValues values) in headers)
        {
            foreach (string? value in values)
                bytes += 48 + (2L * (name.Length + (value?.Length ?? 0)));
        }

        return bytes;
    }

    private EtcdError? Begin(Reservation memory)
    {
        Memory = memory;
        long headers = BytesOf(_http!.Request.Headers);
        long work = _policy.WorkBytes?.Invoke() ?? 0;
        _hasLongHeaders = headers > LongHeadersBytes;
        return (headers > Reservation.SmallBytes ? memory.Add(MemoryUse.Kept, headers) : null)
            ?? (work > Reservation.SmallBytes ? memory.Add(MemoryUse.Work, work) : null);
    }

    private async Task FinishAsync()
    {
        using (this)
        {
            Memory.Set(MemoryUse.Unsent, _response!.UnflushedBytes);
            Memory.Release(MemoryUse.Request);
            Memory.ReleaseStep();
            await _response.FinishAsync();
        }
    }
}

internal static class CallScopeExtensions
{
    /// <summary>The reservation of a call. Only the gateway adds it as a feature: Kestrel's lookups slow down with each feature it does not know.</summary>
    public static Reservation Memory(this ServerCallContext call)
    {
        IFeatureCollection features = call.GetHttpContext().Features;
        return features[typeof(IRequestBodyPipeFeature)] is RequestBody body ? body.Memory : features.GetRequiredFeature<Reservation>();
    }
}
