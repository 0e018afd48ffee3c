using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Condition = Etcd.Protocol.Etcdserverpb.Compare;
using Once = Etcd.Protocol.Oncepb;

namespace Etcd.Bench.Load;

/// <summary>A client of the load, with one request at a time. A request is one call, or several that follow from each other.</summary>
internal sealed class LoadClient(Workload workload, CallInvoker connection, CallOptions call)
{
    private const int LeaseSeconds = 3600;
    private const int WriteIdBytes = 16;

    // As in etcd's benchmark, each keep-alive has a stream of its own. On the wire, that is a unary call.
    private static readonly Method<LeaseKeepAliveRequest, LeaseKeepAliveResponse> KeepAliveOnce = new(
        MethodType.Unary,
        "etcdserverpb.Lease",
        "LeaseKeepAlive",
        Marshallers.Create<LeaseKeepAliveRequest>(static request => request.ToByteArray(), LeaseKeepAliveRequest.Parser.ParseFrom),
        Marshallers.Create<LeaseKeepAliveResponse>(static response => response.ToByteArray(), LeaseKeepAliveResponse.Parser.ParseFrom));

    private readonly KV.KVClient _kv = new(connection);
    private readonly Once.KV.KVClient _retryable = new(connection);
    private long? _lease;

    /// <summary>Makes the load's request with this number.</summary>
    /// <exception cref="RpcException">A call failed, or its response lacks what was asked for.</exception>
    public Task RequestAsync(long sequence)
    {
        long key = workload.KeyNumber(sequence);
        return workload.Options.Workload switch
        {
            WorkloadKind.SdkPut when workload.Position is not null => PutRetryablyAsync(key),
            WorkloadKind.Put or WorkloadKind.SdkPut => _kv.PutAsync(Put(key), call).ResponseAsync,
            WorkloadKind.Range => ReadAsync(key),
            WorkloadKind.TxnPut => _kv.TxnAsync(Puts(key, Workload.TxnPuts), call).ResponseAsync,
            WorkloadKind.TxnMixed when workload.IsRead(sequence) => ReadPageAsync(key),
            WorkloadKind.TxnMixed => _kv.TxnAsync(Puts(key, 1), call).ResponseAsync,
            WorkloadKind.LeaseKeepalive => KeepAliveAsync(),
            WorkloadKind.Stm => ReadAndWriteAsync(key),
            _ => throw new InvalidOperationException($"{workload.Options.Workload} has no request"),
        };
    }

    private PutRequest Put(long key) => new() { Key = workload.Key(key), Value = workload.Value };

    private TxnRequest Puts(long first, int count)
    {
        var txn = new TxnRequest();
        for (int i = 0; i < count; i++)
            txn.Success.Add(new RequestOp { RequestPut = Put((first + i) % workload.Options.KeySpace) });
        return txn;
    }

    private async Task PutRetryablyAsync(long key)
    {
        // Not seeded: the server would answer an id of an earlier turn without writing.
        byte[] id = new byte[WriteIdBytes];
        Random.Shared.NextBytes(id);
        var request = new Once.WriteRequest { Id = UnsafeByteOperations.UnsafeWrap(id), Since = workload.Position, Put = Put(key) };
        workload.Position = (await _retryable.PutAsync(request, call)).Position ?? workload.Position;
    }

    private async Task<RangeResponse> ReadAsync(long key)
    {
        RangeResponse response = await _kv.RangeAsync(new RangeRequest { Key = workload.Key(key) }, call);
        RequireKeys(response, 1);
        return response;
    }

    // In etcd's benchmark, a page is the beginning of all keys. etcd 3.5 then counts the others too, which takes far longer than the rest.
    private async Task ReadPageAsync(long key)
    {
        long keys = Math.Min(Workload.PageKeys, workload.Options.KeySpace);
        long first = Math.Min(key, workload.Options.KeySpace - keys);
        var page = new RangeRequest { Key = workload.Key(first), RangeEnd = workload.Key(first + keys), Limit = Workload.PageKeys };
        TxnResponse response = await _kv.TxnAsync(new TxnRequest { Success = { new RequestOp { RequestRange = page } } }, call);
        RequireKeys(response.Responses[0].ResponseRange, keys);
    }

    private async Task KeepAliveAsync()
    {
        _lease ??= (await new Lease.LeaseClient(connection).LeaseGrantAsync(new LeaseGrantRequest { TTL = LeaseSeconds }, call)).ID;
        var request = new LeaseKeepAliveRequest { ID = _lease.Value };
        if ((await connection.AsyncUnaryCall(KeepAliveOnce, null, call, request)).TTL <= 0)
            throw NotFound("a lease has expired");
    }

    // Software transactional memory, as in etcd's client library.
    private async Task ReadAndWriteAsync(long key)
    {
        while (true)
        {
            long revision = (await ReadAsync(key)).Kvs[0].ModRevision;
            TxnRequest txn = Puts(key, 1);
            txn.Compare.Add(new Condition { Key = workload.Key(key), Target = Condition.Types.CompareTarget.Mod, ModRevision = revision });
            if ((await _kv.TxnAsync(txn, call)).Succeeded)
                return;
        }
    }

    // An empty response must not pass for a fast one.
    private void RequireKeys(RangeResponse response, long count)
    {
        if (response.Kvs.Count < count || response.Kvs[0].Value.Length < workload.Value.Length)
            throw NotFound("a key is missing, or its value is too short");
    }

    private static RpcException NotFound(string what) => new(new Status(StatusCode.NotFound, what));
}
