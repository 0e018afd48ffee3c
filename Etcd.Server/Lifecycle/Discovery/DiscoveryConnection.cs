using System.Net.Security;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Server.Lifecycle.Discovery;

/// <summary>
/// Calls the discovery service, which is an etcd cluster. Switches to the next endpoint if one does not answer. One call at a time.
/// </summary>
internal sealed class DiscoveryConnection : IDisposable
{
    private const string TokenHeader = "token";

    private readonly DiscoveryOptions _options;
    private readonly GrpcChannel[] _channels;
    private int _current;
    private string? _token;

    /// <summary>Does not connect yet.</summary>
    /// <param name="options">The endpoints and connection settings.</param>
    public DiscoveryConnection(DiscoveryOptions options)
    {
        _options = options;
        _channels = [.. options.Endpoints.Select(Open)];
    }

    /// <summary>The end of the range of all keys with a prefix.</summary>
    /// <param name="prefix">The prefix; must end with an ASCII character.</param>
    public static ByteString EndOf(string prefix) => ByteString.CopyFromUtf8(prefix[..^1] + (char)(prefix[^1] + 1));

    public Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellation) =>
        CallAsync((channel, call) => new KV.KVClient(channel).RangeAsync(request, call), cancellation);

    public Task<PutResponse> PutAsync(string key, string value, CancellationToken cancellation)
    {
        var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
        return CallAsync((channel, call) => new KV.KVClient(channel).PutAsync(request, call), cancellation);
    }

    /// <summary>Completes when a key with the prefix has changed.</summary>
    /// <param name="prefix">The prefix.</param>
    /// <param name="revision">The first revision to consider.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task WaitForChangeAsync(string prefix, long revision, CancellationToken cancellation)
    {
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch =
            new Protocol.Etcdserverpb.Watch.WatchClient(_channels[_current]).Watch(new CallOptions(Headers(), cancellationToken: cancellation));
        await watch.RequestStream.WriteAsync(
            new WatchRequest
            {
                CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8(prefix), RangeEnd = EndOf(prefix), StartRevision = revision },
            },
            cancellation);
        while (await watch.ResponseStream.MoveNext(cancellation))
        {
            // If the watch ends because of a compaction or an expired token, let the caller read again.
            if (watch.ResponseStream.Current is { Events.Count: > 0 } or { Canceled: true })
                return;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (GrpcChannel channel in _channels)
            channel.Dispose();
    }

    private async Task<T> CallAsync<T>(Func<GrpcChannel, CallOptions, AsyncUnaryCall<T>> call, CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                if (_options.Credentials is { } user && _token is null)
                {
                    var request = new AuthenticateRequest { Name = user.Name, Password = user.Password.Value };
                    _token = (await new Protocol.Etcdserverpb.Auth.AuthClient(_channels[_current]).AuthenticateAsync(request, Options(cancellation))).Token;
                }

                return await call(_channels[_current], Options(cancellation));
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded && attempt < _channels.Length)
            {
                _current = (_current + 1) % _channels.Length;
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.Unauthenticated && _token is not null && attempt == 1)
            {
                // The token expired while waiting for the other members.
                _token = null;
            }
        }
    }

    private CallOptions Options(CancellationToken cancellation) =>
        new(Headers(), DateTime.UtcNow + _options.DialTimeout + _options.RequestTimeout, cancellation);

    private Grpc.Core.Metadata? Headers() => _token is null ? null : [new Grpc.Core.Metadata.Entry(TokenHeader, _token)];

    private GrpcChannel Open(string endpoint)
    {
        bool hasScheme = endpoint.Contains("://", StringComparison.Ordinal);
        string address = hasScheme ? endpoint : (_options.InsecureTransport ? "http://" : "https://") + endpoint;
        if (!Uri.TryCreate(address, UriKind.Absolute, out Uri? uri) || uri.Scheme is not ("http" or "https"))
            throw new ClusterStartException($"--discovery-endpoints: {endpoint} is neither host:port nor an http or https URL");

        return GrpcChannel.ForAddress(uri, new GrpcChannelOptions
        {
            DisposeHttpClient = true,
            HttpHandler = new SocketsHttpHandler
            {
                UseProxy = false,
                ConnectCallback = TcpDialer.OpenAsync,
                ConnectTimeout = GoClientTimes.DialTimeout(_options.DialTimeout),
                KeepAlivePingDelay = GoClientTimes.KeepAliveInterval(_options.KeepAliveTime),
                KeepAlivePingTimeout = GoClientTimes.KeepAliveTimeout(_options.KeepAliveTimeout),
                SslOptions = uri.Scheme == "https" ? Tls(uri.IdnHost) : new(),
            },
        });
    }

    private SslClientAuthenticationOptions Tls(string host)
    {
        TrustAnchors anchors = PemFiles.Anchors(_options.InsecureSkipVerify ? null : _options.CaFile).Current;
        SslClientAuthenticationOptions tls = anchors.ForClient(host, _options.InsecureSkipVerify);
        if (_options.CertFile.Length > 0)
            tls.ClientCertificateContext = PemFiles.Identity(_options.CertFile, _options.KeyFile).Current;

        return tls;
    }
}
