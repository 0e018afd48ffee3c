using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Store.Large;

/// <summary>One connection to a member, without retries, and the operations that span the whole store.</summary>
internal sealed class StoreClient(BenchMember member) : IDisposable
{
    // The page size of kubectl and client-go.
    private const int PageKeys = 500;
    private const int FillWriters = 8;
    private const int PutsPerTxn = 10;

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress($"http://127.0.0.1:{member.Port}", new GrpcChannelOptions
    {
        HttpHandler = new SocketsHttpHandler { UseProxy = false, InitialHttp2StreamWindowSize = 4 << 20 },
        DisposeHttpClient = true,
        MaxReceiveMessageSize = null,
    });

    public KV.KVClient Kv => new(_channel);

    public Maintenance.MaintenanceClient Maintenance => new(_channel);

    public Cluster.ClusterClient Cluster => new(_channel);

    /// <summary>Creates the pods, and updates a random earlier one after each, so that history and current values share every file.</summary>
    public Task FillAsync(int pods, CancellationToken stop) => Parallel.ForEachAsync(
        Enumerable.Range(0, pods).Chunk(PutsPerTxn / 2),
        new ParallelOptions { MaxDegreeOfParallelism = FillWriters, CancellationToken = stop },
        async (created, token) =>
        {
            IEnumerable<int> written = created.Union(created.Select(pod => Random.Shared.Next(pod)));
            var txn = new TxnRequest { Success = { written.Select(pod => new RequestOp { RequestPut = Pods.Put(pod) }) } };
            await Kv.TxnAsync(txn, cancellationToken: token);
        });

    /// <summary>Reads all pods in pages, at one revision.</summary>
    public async Task ListAsync(int pods, CancellationToken stop)
    {
        var request = new RangeRequest { Key = Pods.Prefix, RangeEnd = Pods.PrefixEnd, Limit = PageKeys };
        int listed = 0;
        while (true)
        {
            RangeResponse page = await Kv.RangeAsync(request, cancellationToken: stop);
            listed += page.Kvs.Count;
            if (!page.More)
                break;

            request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key, 0]);
            if (request.Revision == 0)
                request.Revision = page.Header.Revision;
        }

        if (listed != pods)
            throw new LoadFailedException($"listed {listed} of {pods} keys");
    }

    /// <summary>Receives a snapshot and discards it.</summary>
    public async Task SnapshotAsync(CancellationToken stop)
    {
        using AsyncServerStreamingCall<SnapshotResponse> call = Maintenance.Snapshot(new SnapshotRequest(), cancellationToken: stop);
        while (await call.ResponseStream.MoveNext(stop))
        {
        }
    }

    public Task<StatusResponse> StatusAsync(CancellationToken stop) => Maintenance.StatusAsync(new(), cancellationToken: stop).ResponseAsync;

    public void Dispose() => _channel.Dispose();
}
