using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Etcd.Protocol.Testing;
using Etcd.Server.Primitives;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Creates an endpoint's channel, with its own handler: watches and keep-alives are long-lived streams, which the timeouts and handler lifetimes of
/// HttpClientFactory would cut off.
/// </summary>
internal sealed class ChannelFactory(EtcdClientOptions options, ILogger log)
{
    // Watches deliver long runs of events: with the default window of 64 KiB, each run would wait for window updates.
    private const int StreamWindowBytes = 1024 * 1024;

    private readonly TlsMaterial _tls = new(options.Tls ?? new EtcdTlsOptions(), log);
    private long _staleAt;

    public EndpointChannel Create(EndpointAddress address)
    {
        var traffic = new InboundTraffic();
        SocketsHttpHandler handler = CreateHandler(address, traffic);
        GrpcChannel calls = Create(address, handler, ownsHandler: true, options.MaxSendMessageSize);
        // Streams have no send limit. Their requests are small, and a stream would drop an oversized request and continue, so that the
        // request would never get a response.
        GrpcChannel streams = Create(address, new NoResendHandler(handler), ownsHandler: false, maxSendSize: null);
        GrpcChannel renewals = Create(address, new CoalescingHandler(new NoResendHandler(handler)), ownsHandler: false, maxSendSize: null);
        var sockets = new EndpointChannel(
            calls.CreateCallInvoker(), streams.CreateCallInvoker(), renewals.CreateCallInvoker(),
            traffic, (Action)renewals.Dispose + streams.Dispose + calls.Dispose);
        if (options.TimeProvider.Control is not { } control)
            return sockets;

        var closed = new CancellationTokenSource();
        var link = new EndpointLink(address.Uri, traffic.Add, () => traffic.IsDown = true, closed.Token);
        return new(
            control.Connect(link, sockets.Calls), control.Connect(link, sockets.Streams),
            control.Connect(link, sockets.Renewals), traffic, sockets.Close + closed.Cancel);
    }

    // No logger: gRPC would log every failed attempt as an error, even if the retry succeeds.
    private GrpcChannel Create(EndpointAddress address, HttpMessageHandler handler, bool ownsHandler, int? maxSendSize) => GrpcChannel.ForAddress(
        address.Uri,
        new GrpcChannelOptions
        {
            HttpHandler = handler,
            DisposeHttpClient = ownsHandler,
            MaxReceiveMessageSize = options.MaxReceiveMessageSize,
            MaxSendMessageSize = maxSendSize,
        });

    private SocketsHttpHandler CreateHandler(EndpointAddress address, InboundTraffic traffic) => new()
    {
        EnableMultipleHttp2Connections = true,
        AllowAutoRedirect = false,
        UseCookies = false,
        UseProxy = false,
        ActivityHeadersPropagator = new UntracedProbes(DistributedContextPropagator.Current),
        ConnectTimeout = options.ConnectTimeout,
        PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
        InitialHttp2StreamWindowSize = StreamWindowBytes,
        // Ping only while calls are active: etcd closes connections that ping without any.
        KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
        KeepAlivePingDelay = options.KeepAliveInterval,
        KeepAlivePingTimeout = options.KeepAliveTimeout,
        // With a callback, the channel leaves connecting to this handler. Otherwise it would connect itself, and a call to a removed endpoint could
        // not tell whether it was sent.
        ConnectCallback = async (context, cancellation) =>
        {
            try
            {
                return await ConnectAsync(address, context, cancellation).ConfigureAwait(false);
            }
            catch
            {
                traffic.IsDown = true;
                throw;
            }
        },
        PlaintextStreamFilter = (context, _) => new(new HandshakeStream(context.PlaintextStream, options.ConnectTimeout, traffic)),
    };

    private async ValueTask<Stream> ConnectAsync(EndpointAddress address, SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        Stream stream = await OpenSocketAsync(address, context, cancellation).ConfigureAwait(false);
        if (!address.IsTls)
            return stream;
        // The handler accepts a stream that is already encrypted, so each handshake can use the latest certificates.
        string? distrust = null;
        var secured = new SslStream(stream);
        try
        {
            SslClientAuthenticationOptions tls = _tls.CreateOptions(address.Uri.IdnHost, reason => distrust = reason);
            tls.ApplicationProtocols = [SslApplicationProtocol.Http2];
            await secured.AuthenticateAsClientAsync(tls, cancellation).ConfigureAwait(false);
            return secured;
        }
        catch (Exception e)
        {
            await secured.DisposeAsync().ConfigureAwait(false);
            if (e is AuthenticationException && distrust is not null)
                throw new NoHandshakeException(distrust, e) { IsUntrustedCertificate = true };
            throw;
        }
    }

    private async ValueTask<Stream> OpenSocketAsync(EndpointAddress address, SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        if (address.SocketPath is null)
            return await TcpDialer.OpenAsync(context.DnsEndPoint, OnStaleAddresses, cancellation).ConfigureAwait(false);

        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(address.SocketPath), cancellation).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private void OnStaleAddresses(string host)
    {
        long now = Stopwatch.GetTimestamp();
        long last = Interlocked.Exchange(ref _staleAt, now);
        if (last == 0 || Stopwatch.GetElapsedTime(last, now) > TimeSpan.FromMinutes(1))
            ClientLog.StaleAddresses(log, host);
    }
}
