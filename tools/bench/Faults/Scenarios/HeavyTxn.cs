using System.Diagnostics;
using Etcd.Bench.Faults.Clients;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Bench.Faults.Scenarios;

/// <summary>A small log entry that takes long to apply, while one member is down.</summary>
internal static class HeavyTxn
{
    private const int Keys = 50_000;
    private const int Ranges = 8;
    private const string Key = "heavy";

    public static readonly Fault Fault = new(
        "heavy-txn", $"A follower is down. A client of the leader repeats a txn with a put and {Ranges} value-sorted ranges over {Keys} keys.",
        Fault.Follower, RepeatAsync)
    {
        PrepareAsync = (cluster, token) => Preload.WithoutFollowerAsync(cluster, Keys, valueBytes: 256, keysPerTxn: 100, token),
        IsHeavy = true,
        VictimStaysDown = true,
    };

    private static async Task<string> RepeatAsync(FaultCluster cluster, CancellationToken cancellationToken)
    {
        MemberClient client = cluster.Clients[Fault.Leader];
        TxnRequest txn = CreateTxn();
        for (var elapsed = Stopwatch.StartNew(); elapsed.Elapsed < Fault.Duration;)
        {
            if (!await MemberClient.SucceedsAsync(client.Kv.TxnAsync(txn, MemberClient.Options(cancellationToken)).ResponseAsync))
                await Task.Delay(Polling.Interval, cancellationToken);
        }

        // A txn that timed out may still have been applied; the key's version counts those too.
        await Polling.UntilAsync(() => client.ServesAsync(cancellationToken), cancellationToken);
        long applied = (await client.GetAsync(Key, cancellationToken)).Kvs.Sum(pair => pair.Version);
        return Evidence.Require(applied > 0, $"applied txns: {applied}");
    }

    private static TxnRequest CreateTxn()
    {
        var range = new RangeRequest
        {
            Key = ByteString.CopyFromUtf8(Preload.Prefix),
            RangeEnd = ByteString.CopyFromUtf8(Preload.PrefixEnd),
            SortTarget = RangeRequest.Types.SortTarget.Value,
            SortOrder = RangeRequest.Types.SortOrder.Ascend,
            Limit = 1,
        };
        var put = new RequestOp { RequestPut = MemberClient.RandomPut(Key, valueBytes: 1) };
        return new TxnRequest { Success = { put, Enumerable.Repeat(new RequestOp { RequestRange = range }, Ranges) } };
    }
}
