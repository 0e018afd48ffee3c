using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.TestKit.Processes.Clusters;

/// <summary>
/// A client with failover, like real clients of a cluster: it tries one member after the other until one answers. Safe for concurrent use.
/// </summary>
internal sealed class ClusterClient(IReadOnlyList<ClusterMember> members)
{
    private static readonly TimeSpan AttemptMax = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly KV.KVClient[] _clients = [.. members.Select(m => new KV.KVClient(m.Channel))];
    private int _next;
    private int _failures;

    /// <summary>How many attempts failed. Each may have been applied or not.</summary>
    public int Failures => Volatile.Read(ref _failures);

    /// <summary>Retries a put until it is acknowledged.</summary>
    public Task<PutResponse> PutAsync(string key, string value, CancellationToken cancellation)
    {
        var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) };
        return TryAsync((kv, options) => kv.PutAsync(request, options).ResponseAsync, cancellation);
    }

    /// <summary>Retries a delete until it is acknowledged.</summary>
    public Task<DeleteRangeResponse> DeleteAsync(string key, CancellationToken cancellation)
    {
        var request = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) };
        return TryAsync((kv, options) => kv.DeleteRangeAsync(request, options).ResponseAsync, cancellation);
    }

    /// <summary>Retries a linearizable read until it is answered.</summary>
    public Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellation) =>
        TryAsync((kv, options) => kv.RangeAsync(request, options).ResponseAsync, cancellation);

    private async Task<T> TryAsync<T>(Func<KV.KVClient, CallOptions, Task<T>> attempt, CancellationToken cancellation)
    {
        int at = Interlocked.Increment(ref _next);
        while (true)
        {
            try
            {
                KV.KVClient client = _clients[(uint)at++ % _clients.Length];
                return await attempt(client, new CallOptions(deadline: DateTime.UtcNow + AttemptMax, cancellationToken: cancellation));
            }
            catch (RpcException e) when (IsPassing(e) && !cancellation.IsCancellationRequested)
            {
                Interlocked.Increment(ref _failures);
                await Task.Delay(Pause, cancellation);
            }
        }
    }

    /// <summary>Whether the error is a temporary one of the cluster rather than the request's fault.</summary>
    private static bool IsPassing(RpcException error) =>
        error.IsUnavailable() || error.StatusCode is StatusCode.DeadlineExceeded or StatusCode.Cancelled;
}
