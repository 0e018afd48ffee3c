using System.Net;
using System.Net.Sockets;
using Etcd.Bench.Faults.Injection;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Faults.Clients;

/// <summary>
/// A gRPC client of one member, without retries. It connects over the loopback interface of the member's namespace, so faults of the peer
/// network do not affect its connection.
/// </summary>
internal sealed class MemberClient : IDisposable
{
    public const int Port = 2379;

    /// <summary>Longer than the servers' own request timeout of 7 s, so that it does not hide that one.</summary>
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(10);

    private static readonly Uri Address = new($"http://127.0.0.1:{Port}");

    private readonly HttpClient _http;
    private readonly GrpcChannel _channel;

    public MemberClient(NetworkNamespace network)
    {
        var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            EnableMultipleHttp2Connections = true,
            ConnectCallback = (_, cancellationToken) => ConnectAsync(network, cancellationToken),
        };
        _http = new HttpClient(handler);
        _channel = GrpcChannel.ForAddress(Address, new GrpcChannelOptions { HttpHandler = handler });
        Kv = new(_channel);
        Leases = new(_channel);
        Maintenance = new(_channel);
    }

    public KV.KVClient Kv { get; }

    public Lease.LeaseClient Leases { get; }

    public Maintenance.MaintenanceClient Maintenance { get; }

    public static CallOptions Options(CancellationToken cancellationToken) =>
        new(deadline: DateTime.UtcNow + Deadline, cancellationToken: cancellationToken);

    /// <summary>Creates a put whose value is incompressible and sorts at random.</summary>
    public static PutRequest RandomPut(string key, int valueBytes)
    {
        byte[] value = new byte[valueBytes];
        Random.Shared.NextBytes(value);
        return new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value) };
    }

    /// <summary>Waits for a call, and returns whether it succeeded.</summary>
    public static async Task<bool> SucceedsAsync(Task call)
    {
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return call.IsCompletedSuccessfully;
    }

    public Task PutAsync(PutRequest put, CancellationToken cancellationToken) => Kv.PutAsync(put, Options(cancellationToken)).ResponseAsync;

    /// <summary>A linearizable read.</summary>
    public Task<RangeResponse> GetAsync(string key, CancellationToken cancellationToken) =>
        Kv.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8(key) }, Options(cancellationToken)).ResponseAsync;

    public Task<StatusResponse> StatusAsync(CancellationToken cancellationToken) =>
        Maintenance.StatusAsync(new StatusRequest(), Options(cancellationToken)).ResponseAsync;

    public Task<string> MetricsAsync(CancellationToken cancellationToken) => _http.GetStringAsync(new Uri(Address, "metrics"), cancellationToken);

    /// <summary>Returns whether the member answers a linearizable read, which proves that it has a leader and has caught up.</summary>
    public async Task<bool> ServesAsync(CancellationToken cancellationToken)
    {
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        attempt.CancelAfter(TimeSpan.FromSeconds(1));
        return await SucceedsAsync(GetAsync("probe", attempt.Token));
    }

    public void Dispose()
    {
        _channel.Dispose();
        _http.Dispose();
    }

    private static async ValueTask<Stream> ConnectAsync(NetworkNamespace network, CancellationToken cancellationToken)
    {
        Socket socket = network.Enter(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true });
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, Port, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
