using System.Buffers;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Audit;
using Etcd.Server.Api.Calls;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace Etcd.Server.Api.Metrics;

/// <summary>A generated service whose messages are counted; mapped in place of the service itself.</summary>
/// <typeparam name="TService">The service; one object for all calls.</typeparam>
internal sealed class Metered<TService>
    where TService : class;

/// <summary>
/// Binds a generated service and counts its messages where their size is known anyway: when they are parsed and written. Services
/// bound by hand count their own.
/// </summary>
/// <typeparam name="TService">The service.</typeparam>
/// <param name="service">The object for all calls.</param>
/// <param name="bind">The generated method that lists the service's calls.</param>
/// <param name="api">The node.</param>
internal sealed class MeteredMethods<TService>(TService service, Action<ServiceBinderBase, TService> bind, ApiContext api)
    : IServiceMethodProvider<Metered<TService>>
    where TService : class
{
    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<Metered<TService>> context) =>
        bind(new Binder(context, api.Metrics.Grpc, api.Audit, api.Admission), service);

    /// <summary>
    /// Binds all messages as <see cref="object"/>. gRPC instantiates dozens of generic types for each pair of request and response types,
    /// which would take a third of a Native AOT member's startup time.
    /// </summary>
    private sealed class Binder(ServiceMethodProviderContext<Metered<TService>> context, GrpcMetrics metrics, AuditLogger? audit, AdmissionControl admission)
        : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) => context.AddUnaryMethod(
            Counted(method, method.RequestMarshaller.ContextualDeserializer),
            [],
            Unary(method, (request, call) => CallErrors.TranslateAsync(UntypedAsync(handler!((TRequest)request, call), ResultOf<TResponse>))));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, ClientStreamingServerMethod<TRequest, TResponse>? handler) => context.AddClientStreamingMethod(
            Counted(method, method.RequestMarshaller.ContextualDeserializer),
            [],
            audit.ClientStream<Metered<TService>>(
                (_, requests, call) => UntypedAsync(handler!(new Requests<TRequest>(requests), call), ResultOf<TResponse>)));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) => context.AddServerStreamingMethod(
            Counted(method, method.RequestMarshaller.ContextualDeserializer),
            [],
            ServerStream(method, (request, responses, call) => CallErrors.TranslateAsync(handler!((TRequest)request, responses, call), call)));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) => context.AddDuplexStreamingMethod(
            Counted(method, method.RequestMarshaller.ContextualDeserializer),
            [],
            audit.Duplex<Metered<TService>>(
                (_, requests, responses, call) => CallErrors.TranslateAsync(handler!(new Requests<TRequest>(requests), responses, call), call)));

        private static object ResultOf<TResponse>(Task answered)
            where TResponse : class => ((Task<TResponse>)answered).Result;

        private static async Task<object> UntypedAsync(Task answering, Func<Task, object> result)
        {
            await answering;
            return result(answering);
        }

        private UnaryServerMethod<Metered<TService>, object, object> Unary(IMethod method, UnaryServerMethod<object, object> serve)
        {
            UnaryServerMethod<object, object> fair = admission.WithFairShare(FairSharePolicy.Of(method), serve);
            return audit.Unary<Metered<TService>, object, object>((_, request, call) => fair(request, call));
        }

        private ServerStreamingServerMethod<Metered<TService>, object, object> ServerStream(IMethod method, ServerStreamingServerMethod<object, object> serve)
        {
            ServerStreamingServerMethod<object, object> fair = admission.StreamWithFairShare(FairSharePolicy.Of(method), serve);
            return audit.ServerStream<Metered<TService>, object, object>((_, request, responses, call) => fair(request, responses, call));
        }

        private Method<object, object> Counted(IMethod method, Func<DeserializationContext, object> read)
        {
            MethodMetrics counted = metrics.Of(method);
            MessageDescriptor? known = null;
            Func<MessageDescriptor> type = () => known ??= ((IMessage)read(new Payload(ReadOnlySequence<byte>.Empty))).Descriptor;
            return new Method<object, object>(
                method.Type,
                method.ServiceName,
                method.Name,
                new Marshaller<object>(static (_, _) => throw new NotSupportedException("a server does not write requests"), payload =>
                {
                    metrics.ReceivedBytes.Add(payload.PayloadLength);
                    counted.CountReceived();
                    var reserved = new Payload(CallScope.ReserveParsed(payload, type));
                    try
                    {
                        return read(reserved);
                    }
                    catch (InvalidProtocolBufferException malformed)
                    {
                        throw method.Type == MethodType.Unary ? MalformedRequest.Error(malformed) : MalformedRequest.StreamError(malformed);
                    }
                }),
                new Marshaller<object>(
                    (message, payload) =>
                    {
                        counted.CountSent();
                        metrics.SentBytes.Add(Write((IMessage)message, payload));
                    },
                    static _ => throw new NotSupportedException("a server does not read responses")));
        }

        /// <summary>Same as the generated code, but returns the size.</summary>
        private static int Write(IMessage message, SerializationContext payload)
        {
            int size = message.CalculateSize();
            payload.SetPayloadLength(size);
            message.WriteTo(payload.GetBufferWriter());
            payload.Complete();
            return size;
        }
    }

    private sealed class Payload(ReadOnlySequence<byte> bytes) : DeserializationContext
    {
        public override int PayloadLength => (int)bytes.Length;

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => bytes;
    }

    private sealed class Requests<TRequest>(IAsyncStreamReader<object> requests) : IAsyncStreamReader<TRequest>
    {
        public TRequest Current => (TRequest)requests.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) => requests.MoveNext(cancellationToken);
    }
}
