using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Load;

/// <summary>A load's channels, spread over the servers. Each is one HTTP/2 connection.</summary>
internal sealed class LoadConnections(LoadOptions options) : IDisposable
{
    // More than a server's queue of new connections would be refused, and tried again a second later.
    private const int ConnectionsAtOnce = 250;

    // Flow control must not slow down large responses.
    private const int StreamWindowBytes = 16 * 1024 * 1024;

    private static readonly TimeSpan ConnectDeadline = TimeSpan.FromSeconds(30);

    private readonly List<GrpcChannel> _channels = [];

    public static GrpcChannel CreateChannel(LoadOptions options, int port) => GrpcChannel.ForAddress(
        new UriBuilder(options.Tls is null ? "http" : "https", options.Host, port).Uri,
        new GrpcChannelOptions
        {
            HttpHandler = new SocketsHttpHandler
            {
                UseProxy = false,
                SslOptions = { RemoteCertificateValidationCallback = options.Tls },
                InitialHttp2StreamWindowSize = StreamWindowBytes,
                PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            },
            DisposeHttpClient = true,
            MaxReceiveMessageSize = null,
        });

    /// <summary>Opens each connection with one small read, and returns the clients that share them.</summary>
    /// <param name="abort">Cancels all calls, also those of the clients.</param>
    /// <exception cref="LoadFailedException">A server is unreachable, or refuses the token.</exception>
    public async Task<LoadClient[]> OpenAsync(CancellationToken abort)
    {
        var call = new CallOptions(options.CreateHeaders(), cancellationToken: abort);
        var probe = new RangeRequest { Key = ByteString.CopyFromUtf8("0"), Serializable = true };
        for (int i = 0; i < options.ConnectionCount; i++)
            _channels.Add(CreateChannel(options, options.Ports[i % options.Ports.Count]));
        try
        {
            foreach (GrpcChannel[] batch in _channels.Chunk(ConnectionsAtOnce))
                await Task.WhenAll(batch.Select(channel => new KV.KVClient(channel).RangeAsync(probe, Limited()).ResponseAsync));
            Workload workload = await Workload.PrepareAsync(options, _channels[0].CreateCallInvoker(), Limited());
            return [.. Enumerable.Range(0, options.Clients)
                .Select(i => new LoadClient(workload, _channels[i % _channels.Count].CreateCallInvoker(), call))];
        }
        catch (RpcException exception)
        {
            abort.ThrowIfCancellationRequested();
            throw new LoadFailedException(ErrorTally.Describe(exception));
        }

        CallOptions Limited() => call.WithDeadline(DateTime.UtcNow + ConnectDeadline);
    }

    public void Dispose() => _channels.ForEach(channel => channel.Dispose());
}
