using System.Buffers;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Watch;
using Google.Protobuf;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// Binds <see cref="WatchService"/> by hand: responses go from the store's records straight into the response body, without message
/// objects or gRPC's serializer. They are never compressed.
/// </summary>
internal sealed class WatchMethods(ApiContext api, WatchService service) : IServiceMethodProvider<WatchService>
{
    private readonly WatchCallMetrics _metrics = new(api.Metrics.Grpc);

    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<WatchService> context)
    {
        var method = new Method<WatchRequest, WatchBatch>(
            MethodType.DuplexStreaming,
            "etcdserverpb.Watch",
            "Watch",
            new Marshaller<WatchRequest>(static (_, _) => throw new NotSupportedException("a server does not write requests"), Read),
            new Marshaller<WatchBatch>(
                static (_, _) => throw new NotSupportedException("responses are written without gRPC"),
                static _ => throw new NotSupportedException("a server does not read responses")));
        api.Metrics.Grpc.Of(method);
        context.AddDuplexStreamingMethod(
            method,
            [],
            (_, requests, _, call) => CallErrors.TranslateAsync(
                service.Watch(new PacedWatchRequests(api.Admission, requests, call.Memory()), call.GetHttpContext().Response.BodyWriter, call), call));
    }

    private WatchRequest Read(DeserializationContext payload)
    {
        _metrics.CountReceived(payload.PayloadLength);
        ReadOnlySequence<byte> bytes = CallScope.ReserveParsed(payload, static () => WatchRequest.Descriptor);
        try
        {
            return WatchRequest.Parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException malformed)
        {
            throw MalformedRequest.StreamError(malformed);
        }
    }
}
