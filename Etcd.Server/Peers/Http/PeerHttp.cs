using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// HTTP/1.1 connections to other members, without proxies, redirects or cookies. Each stream has its own connection, which is closed with it. Any
/// thread.
/// </summary>
internal sealed class PeerHttp : IDisposable
{
    // The remote end closes connections that are idle for longer than its read timeout.
    private static readonly TimeSpan IdleMax = TimeSpan.FromSeconds(4);

    // Ends a connection that is no longer probed: its member was removed or has another URL, or the certificate has changed.
    private static readonly TimeSpan ProbeIdleMax = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<string, string> _unixPaths = new(StringComparer.Ordinal);
    private readonly PeerClientTls _tls;
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _lookUp;
    private readonly TimeSpan _dialTimeout;
    private readonly IPAddress? _from;
    private Connections _connections;

    /// <summary>Does not connect yet.</summary>
    /// <param name="dialTimeout">The timeout for opening a connection.</param>
    /// <param name="tls">TLS for https and unixs URLs.</param>
    /// <param name="from">The local address to connect from; null for any.</param>
    /// <param name="lookUp">Resolves a name; null for the system's resolver.</param>
    public PeerHttp(TimeSpan dialTimeout, PeerClientTls tls, IPAddress? from = null, Func<string, CancellationToken, Task<IPAddress[]>>? lookUp = null)
    {
        _from = from;
        _dialTimeout = dialTimeout;
        _tls = tls;
        _lookUp = lookUp ?? HostNames.ResolveAsync;
        _connections = NewConnections();
    }

    /// <summary>Marks a request on <see cref="Streams"/> that must see a refused connection at once, on Windows too.</summary>
    public static HttpRequestOptionsKey<bool> FailsFast { get; } = new(nameof(FailsFast));

    /// <summary>The value of <see cref="PeerHeaders.Process"/>.</summary>
    public string Process { get; } = RandomNumberGenerator.GetHexString(16, lowercase: true);

    /// <summary>Called for each new connection, before anything is sent on it.</summary>
    public Action<Socket>? OnDialed { get; init; }

    /// <summary>How long a stream's connection may answer no TCP probe.</summary>
    public TimeSpan StreamSilenceMax { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerStreamTimeoutMilliseconds);

    /// <summary>Sends requests for streams, each on a <see cref="BlockingConnection"/>.</summary>
    public HttpMessageInvoker Streams => Newest().Streams;

    /// <summary>Sends the probes, which come often enough to keep their connections open.</summary>
    public HttpMessageInvoker Probes => Newest().Probes;

    /// <summary>Sends all other requests.</summary>
    public HttpMessageInvoker Requests => Newest().Requests;

    /// <summary>Creates a request to a member.</summary>
    public HttpRequestMessage NewRequest(HttpMethod method, string url, string path) =>
        new(method, new Uri(BaseOf(url) + path)) { Version = HttpVersion.Version11, VersionPolicy = HttpVersionPolicy.RequestVersionExact };

    /// <summary>Creates a request that carries messages, with etcd's headers.</summary>
    public HttpRequestMessage NewRequest(HttpMethod method, string url, string path, PeerIdentity self)
    {
        HttpRequestMessage request = NewRequest(method, url, path);
        request.Headers.TryAddWithoutValidation(PeerHeaders.ServerFrom, self.Self.ToString());
        request.Headers.TryAddWithoutValidation(PeerHeaders.ServerVersion, self.Version.Server);
        request.Headers.TryAddWithoutValidation(PeerHeaders.MinClusterVersion, ClaimedVersion.MinCluster);
        request.Headers.TryAddWithoutValidation(PeerHeaders.ClusterId, self.ClusterText);
        if (self.Incarnations is { } incarnations)
            request.Headers.TryAddWithoutValidation(PeerHeaders.Incarnations, incarnations.Header);

        if (self.History is { } history)
            request.Headers.TryAddWithoutValidation(PeerHeaders.Terms, history.Header);

        request.Headers.TryAddWithoutValidation(PeerHeaders.Process, Process);
        if (self.Urls.Count > 0)
            request.Headers.TryAddWithoutValidation(PeerHeaders.PeerUrls, string.Join(',', self.Urls));

        return request;
    }

    /// <inheritdoc/>
    public void Dispose() => Volatile.Read(ref _connections).Dispose();

    /// <summary>
    /// Returns the connections for the current certificate. A connection keeps the certificate that it started with; after a change, new connections
    /// are opened, and old ones close with their streams, or when they are idle.
    /// </summary>
    private Connections Newest()
    {
        Connections known = Volatile.Read(ref _connections);
        if (known.Shown == _tls.CurrentCertificate)
            return known;

        Connections news = NewConnections();
        Connections first = Interlocked.CompareExchange(ref _connections, news, known);
        if (first == known)
            return news;

        news.Dispose();
        return first;
    }

    // Once used, a handler with a short idle timeout wakes the thread pool every second. So streams and probes, which always run, get
    // handlers with other idle timeouts.
    private Connections NewConnections() => new(
        _tls.CurrentCertificate,
        Streams: NewInvoker(TimeSpan.Zero, blocks: true),
        Probes: NewInvoker(ProbeIdleMax, blocks: false),
        Requests: NewInvoker(IdleMax, blocks: false));

    private HttpMessageInvoker NewInvoker(TimeSpan idleMax, bool blocks) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null,
        ConnectTimeout = _dialTimeout,
        PooledConnectionIdleTimeout = idleMax,
        // With an idle time of zero alone, a connection whose request was refused would stay open until it is finalized.
        PooledConnectionLifetime = idleMax == TimeSpan.Zero ? TimeSpan.Zero : Timeout.InfiniteTimeSpan,
        // Close a cancelled stream instead of reading it to its end, which never comes.
        MaxResponseDrainSize = 0,
        MaxResponseHeadersLength = 64,
        ConnectCallback = (context, cancellation) => ConnectAsync(context, blocks, cancellation),
    });

    /// <summary>HTTP needs a host name, which a unix socket does not have, so this makes one up and remembers the socket's path for it.</summary>
    private string BaseOf(string url)
    {
        var parsed = EtcdUrl.Parse(url);
        if (!parsed.IsUnix)
            return parsed.Text;

        string host = "unix-" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(parsed.Path)).AsSpan(0, 16));
        _unixPaths[host] = parsed.Path;
        return (parsed.IsTls ? "https://" : "http://") + host;
    }

    /// <summary>Opens a connection, with TLS if the URL requires it. The handler's own TLS would not report why it failed.</summary>
    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, bool blocks, CancellationToken cancellation)
    {
        string host = context.DnsEndPoint.Host;
        (EndPoint target, IPEndPoint[] addresses) = _unixPaths.TryGetValue(host, out string? path)
            ? (new UnixDomainSocketEndPoint(path), [])
            : await ResolveAsync(host, context.DnsEndPoint.Port, cancellation);
        bool failsFast = context.InitialRequestMessage.Options.TryGetValue(FailsFast, out bool isSet) && isSet;
        NetworkStream connection = await DialAsync(target, addresses, blocks, failsFast, cancellation);
        if (blocks)
            TcpOptions.ProbeWhenSilent(connection.Socket, StreamSilenceMax);

        OnDialed?.Invoke(connection.Socket);
        return context.InitialRequestMessage.RequestUri?.Scheme == Uri.UriSchemeHttps
            ? await _tls.StartAsync(connection, host, (path is null ? connection.Socket.RemoteEndPoint! : target).ToString()!, cancellation)
            : connection;
    }

    private async Task<(EndPoint First, IPEndPoint[] All)> ResolveAsync(string host, int port, CancellationToken cancellation)
    {
        IPAddress[] addresses;
        try
        {
            addresses = IPAddress.TryParse(host, out IPAddress? address) ? [address] : await _lookUp(host, cancellation);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            throw new ConnectionFailure("dial tcp: " + ConnectionErrorText.OfLookUp(e, host), e);
        }

        if (addresses.Length == 0)
            throw new ConnectionFailure("dial tcp: " + ConnectionErrorText.OfLookUp(null, host));

        IPEndPoint[] targets = [.. TcpDialer.Targets(addresses, port).Where(t => _from is null || t.AddressFamily == _from.AddressFamily)];
        return targets.Length > 0 ? (targets[0], targets) : throw new ConnectionFailure($"dial tcp: address {host}: no suitable address found");
    }

    private async Task<NetworkStream> DialAsync(
        EndPoint target, IPEndPoint[] addresses, bool blocks, bool failsFast, CancellationToken cancellation)
    {
        Socket? socket = null;
        try
        {
            if (target is IPEndPoint)
            {
                socket = await TcpDialer.DialAsync(
                    addresses, (s, to, stop) => ConnectSocketAsync(s, to, blocks, failsFast, stop), TimeProvider.System, cancellation);
                return Connected(socket, blocks);
            }

            socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
            {
                // Closing a Unix socket does not end its wait for a slot in the listener's backlog.
                SendTimeout = (int)(_dialTimeout.TotalMilliseconds / 2),
            };
            await ConnectSocketAsync(socket, target, blocks, failsFast: false, cancellation);
            return Connected(socket, blocks);
        }
        catch (Exception e)
        {
            socket?.Dispose();
            throw e switch
            {
                SocketException failure => new ConnectionFailure(ConnectionErrorText.OfDial(failure, target), e),
                OperationCanceledException => new ConnectionFailure($"dial {ConnectionErrorText.Describe(target)}: i/o timeout", e),
                _ => e,
            };
        }
    }

    private ValueTask ConnectSocketAsync(Socket socket, EndPoint target, bool blocks, bool failsFast, CancellationToken cancellation)
    {
        if (failsFast)
            TcpDialer.DisableSynRetransmission(socket);

        if (_from is not null && target is IPEndPoint)
            socket.Bind(new IPEndPoint(_from, 0));

        return blocks ? new(BlockingConnection.RunAsync(() => socket.Connect(target), socket, cancellation)) : socket.ConnectAsync(target, cancellation);
    }

    private static NetworkStream Connected(Socket socket, bool blocks)
    {
        // .NET's HTTP client asks for this address too. If the other end has reset the connection by then, the request would fail with an exception that
        // no caller of an HTTP client expects. The socket asks only once.
        _ = socket.RemoteEndPoint;
        return blocks ? new BlockingConnection(socket) : new NetworkStream(socket, ownsSocket: true);
    }

    private sealed record Connections(SslStreamCertificateContext? Shown, HttpMessageInvoker Streams, HttpMessageInvoker Probes, HttpMessageInvoker Requests) : IDisposable
    {
        public void Dispose()
        {
            Streams.Dispose();
            Probes.Dispose();
            Requests.Dispose();
        }
    }
}
