using Etcd.Bench.Faults.Clients;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Bench.Faults.Scenarios;

/// <summary>Fills the store before a fault.</summary>
internal static class Preload
{
    public const string Prefix = "data/";
    public const string PrefixEnd = "data0";
    private const int KeysInFlight = 400;

    /// <summary>Kills the follower, and writes the keys without it.</summary>
    public static Task WithoutFollowerAsync(FaultCluster cluster, int keys, int valueBytes, int keysPerTxn, CancellationToken cancellationToken)
    {
        cluster.Members[Fault.Follower].KillAndWait();
        var options = new ParallelOptions { MaxDegreeOfParallelism = KeysInFlight / keysPerTxn, CancellationToken = cancellationToken };
        return Parallel.ForEachAsync(Enumerable.Range(0, keys).Chunk(keysPerTxn), options, async (numbers, token) =>
        {
            var txn = new TxnRequest();
            txn.Success.Add(numbers.Select(number => new RequestOp { RequestPut = MemberClient.RandomPut($"{Prefix}{number:D6}", valueBytes) }));
            await cluster.Clients[Fault.Leader].Kv.TxnAsync(txn, MemberClient.Options(token));
        });
    }
}
