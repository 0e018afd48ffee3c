using System.Buffers;
using Etcd.Protocol.Testing;
using Grpc.Core;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>The SDK's transport in a <see cref="World"/>: gRPC's four kinds of calls, each as an <see cref="Exchange"/>.</summary>
internal sealed class VirtualInvoker(VirtualProcess client, EndpointLink link) : CallInvoker
{
    private static readonly Task<Metadata> Headers = Task.FromResult(Metadata.Empty);

    private bool _hasConnected;
    private long? _readyAt;

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        throw new NotSupportedException();

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        Call<TRequest, TResponse> call = Open(method, options).SendOnly(request);
        return new(call.SingleAsync(), Headers, call.GetStatus, call.GetTrailers, call.Cancel);
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        Call<TRequest, TResponse> call = Open(method, options).SendOnly(request);
        return new(call, Headers, call.GetStatus, call.GetTrailers, call.Cancel);
    }

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        Call<TRequest, TResponse> call = Open(method, options);
        return new(call, call.SingleAsync(), Headers, call.GetStatus, call.GetTrailers, call.Cancel);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        Call<TRequest, TResponse> call = Open(method, options);
        return new(call, call, Headers, call.GetStatus, call.GetTrailers, call.Cancel);
    }

    private Call<TRequest, TResponse> Open<TRequest, TResponse>(Method<TRequest, TResponse> method, CallOptions options)
    {
        _readyAt ??= client.GetTimestamp() + client.Link.ColdStart.Ticks;
        return new(new Exchange(client, link, method.FullName, options, Admits, _readyAt.Value), method);
    }

    // The SDK takes a call that ended before the first handshake for not sent.
    private bool Admits(Exchange call)
    {
        if (!_hasConnected && call.Status is null)
            link.Received(1);
        return _hasConnected |= call.Status is null;
    }

    private sealed class Call<TRequest, TResponse>(Exchange exchange, Method<TRequest, TResponse> method) : IClientStreamWriter<TRequest>, IAsyncStreamReader<TResponse>
    {
        public WriteOptions? WriteOptions { get; set; }

        public TResponse Current { get; private set; } = default!;

        public Status GetStatus() => exchange.Status!.Value;

        public Metadata GetTrailers() => exchange.Trailers;

        public void Cancel() => exchange.Dispose();

        public Call<TRequest, TResponse> SendOnly(TRequest request)
        {
            method.RequestMarshaller.ContextualSerializer(request, new Outgoing(exchange));
            exchange.EndRequests();
            return this;
        }

        public Task WriteAsync(TRequest message) => WriteAsync(message, CancellationToken.None);

        public Task WriteAsync(TRequest message, CancellationToken cancellationToken)
        {
            if (cancellationToken.IsCancellationRequested)
                Cancel();
            method.RequestMarshaller.ContextualSerializer(message, new Outgoing(exchange));
            return exchange.Status is { } ended ? Task.FromException(new RpcException(ended)) : Task.CompletedTask;
        }

        public Task CompleteAsync()
        {
            exchange.EndRequests();
            return Task.CompletedTask;
        }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (await exchange.ReadAsync(cancellationToken) is not { } message)
                return false;
            Current = method.ResponseMarshaller.ContextualDeserializer(new Incoming(message));
            return true;
        }

        public async Task<TResponse> SingleAsync() => await MoveNext(CancellationToken.None) && !await MoveNext(CancellationToken.None)
            ? Current
            : throw new RpcException(new Status(StatusCode.Internal, "The call did not have exactly one response."));
    }

    private sealed class Outgoing(Exchange exchange) : SerializationContext
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();

        public override IBufferWriter<byte> GetBufferWriter() => _bytes;

        public override void Complete() => exchange.Write(_bytes.WrittenSpan);
    }

    private sealed class Incoming(byte[] message) : DeserializationContext
    {
        public override int PayloadLength => message.Length;

        public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => new(message);
    }
}
