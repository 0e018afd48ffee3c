using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.TestKit.Linearizability;

/// <summary>
/// Clients that put, get, delete and compare-and-put a few keys of a store that nobody else writes to. Records each request, its times and its
/// answer. Safe for concurrent use.
/// </summary>
/// <param name="keys">How many keys there are: few, so that clients conflict.</param>
/// <param name="attemptMax">How long a client waits for an answer.</param>
internal sealed class HistoryRecorder(int keys, TimeSpan attemptMax)
{
    private const int PauseMillisecondsMax = 10;
    private const int PauseAfterFailureMillisecondsMax = 200;

    private readonly ConcurrentQueue<KvOperation> _operations = new();
    private readonly ConcurrentDictionary<string, long> _modRevisions = new(StringComparer.Ordinal);
    private int _values;
    private int _answered;

    /// <summary>How many calls have been answered.</summary>
    public int Answered => Volatile.Read(ref _answered);

    /// <summary>The operations so far. Unanswered gets prove nothing and are left out.</summary>
    public IReadOnlyList<KvOperation> Operations => [.. _operations];

    /// <summary>Runs one client that makes one call after the other until stopped.</summary>
    /// <param name="member">The member that it always calls. Clients that switched members would soon all be waiting for the one in trouble.</param>
    /// <param name="seed">Determines its requests.</param>
    /// <param name="stop">Stops it between two calls.</param>
    public async Task RunClientAsync(KV.KVClient member, int seed, CancellationToken stop)
    {
        var random = new Random(seed);
        while (!stop.IsCancellationRequested)
        {
            bool answered = await CallAsync(member, random);

            // Pause, or the clients would starve the servers of CPU time.
            int pause = random.Next(answered ? PauseMillisecondsMax : PauseAfterFailureMillisecondsMax);
            await Task.Delay(pause, CancellationToken.None);
        }
    }

    private static ByteString Utf8(string text) => ByteString.CopyFromUtf8(text);

    private static KvEntry? Entry(IReadOnlyList<KeyValue> found) => found.Count == 0
        ? null
        : new KvEntry(found[0].Value.ToStringUtf8(), found[0].CreateRevision, found[0].ModRevision, found[0].Version);

    private async Task<bool> CallAsync(KV.KVClient member, Random random)
    {
        string key = "k" + random.Next(keys).ToString(CultureInfo.InvariantCulture);
        var kind = (KvOperationKind)random.Next(4);
        bool writes = kind is KvOperationKind.Put or KvOperationKind.CompareAndPut;
        string? value = writes ? "v" + Interlocked.Increment(ref _values).ToString(CultureInfo.InvariantCulture) : null;
        long expected = kind == KvOperationKind.CompareAndPut ? _modRevisions.GetValueOrDefault(key) : 0;
        var operation = new KvOperation(kind, key, value, expected, Stopwatch.GetTimestamp(), null, null);
        try
        {
            KvCallResult result = await AskAsync(member, operation);
            Interlocked.Increment(ref _answered);
            operation = operation with { Returned = Stopwatch.GetTimestamp(), Result = result };
            _modRevisions[key] = writes && result.Done ? result.Revision : result.Found?.ModRevision ?? 0;
        }
        catch (RpcException)
        {
            // It may have been applied, or may yet be.
        }

        if (operation.Result is not null || kind != KvOperationKind.Get)
            _operations.Enqueue(operation);

        return operation.Result is not null;
    }

    private async Task<KvCallResult> AskAsync(KV.KVClient member, KvOperation operation)
    {
        ByteString key = Utf8(operation.Key);
        var options = new CallOptions(deadline: DateTime.UtcNow + attemptMax);
        switch (operation.Kind)
        {
            case KvOperationKind.Get:
                RangeResponse read = await member.RangeAsync(new RangeRequest { Key = key }, options);
                return new KvCallResult(read.Header.Revision, true, Entry(read.Kvs));
            case KvOperationKind.Put:
                PutResponse put = await member.PutAsync(new PutRequest { Key = key, Value = Utf8(operation.Value!) }, options);
                return new KvCallResult(put.Header.Revision, true, null);
            case KvOperationKind.Delete:
                DeleteRangeResponse deleted = await member.DeleteRangeAsync(new DeleteRangeRequest { Key = key }, options);
                return new KvCallResult(deleted.Header.Revision, deleted.Deleted > 0, null);
            default:
                TxnResponse txn = await member.TxnAsync(CompareAndPut(operation), options);
                return new KvCallResult(txn.Header.Revision, txn.Succeeded, txn.Succeeded ? null : Entry(txn.Responses[0].ResponseRange.Kvs));
        }
    }

    private static TxnRequest CompareAndPut(KvOperation operation)
    {
        ByteString key = Utf8(operation.Key);
        return new TxnRequest
        {
            Compare =
            {
                new Compare
                {
                    Key = key,
                    Target = Compare.Types.CompareTarget.Mod,
                    Result = Compare.Types.CompareResult.Equal,
                    ModRevision = operation.ExpectedModRevision,
                },
            },
            Success = { new RequestOp { RequestPut = new PutRequest { Key = key, Value = Utf8(operation.Value!) } } },
            Failure = { new RequestOp { RequestRange = new RangeRequest { Key = key } } },
        };
    }
}
