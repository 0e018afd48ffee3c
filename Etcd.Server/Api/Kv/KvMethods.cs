using Etcd.Protocol.Wire;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace Etcd.Server.Api.Kv;

/// <summary>
/// Binds <see cref="KvService"/> by hand, with marshallers that keep requests as bytes and write responses from the store's
/// records: the generated ones would allocate objects for both.
/// </summary>
internal sealed class KvMethods(ApiContext api, KvService service) : IServiceMethodProvider<KvService>
{
    public const string Service = "etcdserverpb.KV";
    private const byte RangeResponseTag = (1 << 3) | 2;

    private readonly RangeStreamer _streamer = new(api);
    private readonly GrpcMetrics _metrics = api.Metrics.Grpc;
    private MethodMetrics? _rangeStream;

    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<KvService> context)
    {
        Marshaller<ApplyOutcome> outcome = Responses<ApplyOutcome>(WriteOutcome);
        Marshaller<RangeExchange> range = new(WriteRange, ReadRange);
        Marshaller<RangeChunk> chunk = Responses<RangeChunk>(WriteChunk);
        var rangeStream = new Method<RangeExchange, RangeChunk>(MethodType.ServerStreaming, Service, "RangeStream", new(WriteRange, ReadRangeStream), chunk);
        _rangeStream = _metrics.Of(rangeStream);
        Add(context, new Method<RangeExchange, RangeExchange>(MethodType.Unary, Service, "Range", range, range), service.Range);
        ServerStreamingServerMethod<RangeExchange, RangeChunk> stream =
            api.Admission.StreamWithFairShare<RangeExchange, RangeChunk>(FairSharePolicy.Of(rangeStream), _streamer.Stream);
        context.AddServerStreamingMethod(
            rangeStream,
            [],
            api.Audit.ServerStream<KvService, RangeExchange, RangeChunk>(
                (_, request, chunks, call) => CallErrors.TranslateAsync(stream(request, chunks, call), call)));
        Add(context, Command("Put", RaftCommandKind.Put, outcome), service.Put);
        Add(context, Command("DeleteRange", RaftCommandKind.DeleteRange, outcome), service.DeleteRange);
        Add(context, Command("Txn", RaftCommandKind.Txn, outcome), service.Txn);
        Add(context, Command("Compact", RaftCommandKind.Compaction, outcome), service.Compact);
    }

    private void Add<TRequest, TResponse>(
        ServiceMethodProviderContext<KvService> context, Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse> serve)
        where TRequest : class
        where TResponse : class
    {
        UnaryServerMethod<TRequest, TResponse> fair = api.Admission.WithFairShare(FairSharePolicy.Of(method), WellFormed(serve));
        context.AddUnaryMethod(method, [], api.Audit.Unary<KvService, TRequest, TResponse>((_, request, call) => fair(request, call)));
    }

    /// <summary>
    /// The services parse requests while they check them, before their first await. Malformed bytes end the call with the same
    /// status as a generated marshaller gives.
    /// </summary>
    private static UnaryServerMethod<TRequest, TResponse> WellFormed<TRequest, TResponse>(
        UnaryServerMethod<TRequest, TResponse> serve)
        where TRequest : class
        where TResponse : class => (request, call) =>
        {
            try
            {
                return serve(request, call);
            }
            catch (ProtoFormatException malformed)
            {
                throw MalformedRequest.Error(malformed);
            }
        };

    private Method<RaftCommand, ApplyOutcome> Command(string name, RaftCommandKind kind, Marshaller<ApplyOutcome> outcome) => new(
        MethodType.Unary,
        Service,
        name,
        new Marshaller<RaftCommand>(
            static (_, _) => throw new NotSupportedException("a server does not write requests"),
            payload =>
            {
                _metrics.ReceivedBytes.Add(payload.PayloadLength);
                return RaftCommand.Create(kind, payload.PayloadAsReadOnlySequence(), api.Auth.UserNameBytes);
            }),
        outcome);

    public static Marshaller<T> Responses<T>(Action<T, SerializationContext> write) =>
        new(write, static _ => throw new NotSupportedException("a server does not read responses"));

    private RangeExchange ReadRange(DeserializationContext payload)
    {
        _metrics.ReceivedBytes.Add(payload.PayloadLength);
        return RangeExchange.Read(payload);
    }

    private RangeExchange ReadRangeStream(DeserializationContext payload)
    {
        _rangeStream!.CountReceived();
        return ReadRange(payload);
    }

    private void WriteOutcome(ApplyOutcome outcome, SerializationContext to)
    {
        Span<byte> header = stackalloc byte[ResponseHeader.BytesMax];
        int headerLength = ResponseHeader.Write(header, api.Status, outcome.Revision);
        _metrics.SentBytes.Add(headerLength + outcome.Body.Length);
        to.SetPayloadLength(headerLength + outcome.Body.Length);
        var fields = new BufferedProtoWriter(to.GetBufferWriter());
        fields.Raw(header[..headerLength]);
        fields.Raw(outcome.Body.Span);
        fields.Flush();
        to.Complete();
    }

    private void WriteRange(RangeExchange exchange, SerializationContext to)
    {
        Span<byte> header = stackalloc byte[ResponseHeader.BytesMax];
        int headerLength = ResponseHeader.Write(header, api.Status, exchange.Result.Revision);
        _metrics.SentBytes.Add(exchange.WriteAndReturn(to, header[..headerLength]));
    }

    /// <summary>Writes an etcdserverpb.RangeStreamResponse: the RangeResponse is its field 1.</summary>
    private void WriteChunk(RangeChunk chunk, SerializationContext to)
    {
        Span<byte> header = stackalloc byte[ResponseHeader.BytesMax];
        int headerLength = chunk.IsLast ? ResponseHeader.Write(header, api.Status, chunk.Revision) : 0;
        int inner = checked(headerLength + RangeFields.Size(chunk.Kvs, chunk.More, chunk.Count));
        int length = BufferedProtoWriter.FieldSize(inner);
        _metrics.SentBytes.Add(length);
        _rangeStream!.CountSent();
        to.SetPayloadLength(length);
        var fields = new BufferedProtoWriter(to.GetBufferWriter());
        fields.Length(RangeResponseTag, inner);
        RangeFields.Write(ref fields, header[..headerLength], chunk.Kvs, chunk.More, chunk.Count);
        to.Complete();
    }
}
