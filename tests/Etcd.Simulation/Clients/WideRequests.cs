using System.Globalization;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Google.Protobuf;
using Target = Etcd.Protocol.Etcdserverpb.Compare.Types.CompareTarget;

namespace Etcd.Simulation.Clients;

/// <summary>Draws requests for more than one key at its current revision: reads of ranges and of the past, and transactions of several operations.</summary>
internal sealed class WideRequests(SimCluster cluster, SimRandom random, Func<SimRandom, string> value)
{
    /// <summary>Keys in requests and permissions. Each range begins with another key.</summary>
    public static IReadOnlyList<(string First, string End)> Ranges { get; } =
        [("k", "l"), ("k0", ""), ("k1", "k2"), ("k2", "k5"), ("k3", ""), ("k5", "\0")];

    private KvModel Model => cluster.History.Model;

    /// <summary>A read of a key or a range. Half of them are at another revision, which may be compacted or in the future.</summary>
    public RangeRequest Range()
    {
        (string first, string end) = random.Pick(Ranges);
        return new RangeRequest
        {
            Key = ByteString.CopyFromUtf8(first),
            RangeEnd = ByteString.CopyFromUtf8(end),
            Revision = random.Chance(0.5) ? Math.Max(1, Model.Revision + 2 - random.LogUniform(0, 60)) : 0,
            Limit = random.Chance(0.2) ? random.Next(1, 4) : 0,
            Serializable = random.Chance(0.3),
        };
    }

    /// <summary>A transaction that may write in at least one of its branches.</summary>
    public TxnRequest Txn(IReadOnlyList<long> leases)
    {
        var txn = new TxnRequest();
        for (int i = random.Next(3); i > 0; i--)
            txn.Compare.Add(Compare());

        txn.Success.Add(Ops(random.Next(1, 5), leases));
        txn.Failure.Add(Ops(random.Next(3), leases));
        if (!txn.Success.Any(static op => op.RequestRange is null))
            txn.Success.Add(new RequestOp { RequestDeleteRange = Delete() });

        return txn;
    }

    /// <summary>A put, a delete or a transaction. Many return keys.</summary>
    public (RaftCommandKind Kind, IMessage Request) Write(IReadOnlyList<long> leases) => random.Next(5) switch
    {
        0 => (RaftCommandKind.DeleteRange, Delete()),
        1 or 2 => (RaftCommandKind.Txn, Txn(leases)),
        _ => (RaftCommandKind.Put, Put(Key(), leases)),
    };

    private string Key() => "k" + random.Next(cluster.Options.Keys).ToString(CultureInfo.InvariantCulture);

    private Compare Compare()
    {
        string key = Key();
        ModelVersion version = Model.At(key, Model.Revision) ?? default;
        var compare = new Compare
        {
            Key = ByteString.CopyFromUtf8(key),
            Target = (Target)random.Next(4),
            Result = (Compare.Types.CompareResult)random.Next(4),
        };
        switch (compare.Target)
        {
            case Target.Version:
                compare.Version = version.Version;
                break;
            case Target.Create:
                compare.CreateRevision = version.Created;
                break;
            case Target.Mod:
                compare.ModRevision = version.Modified;
                break;
            default:
                compare.Value = ByteString.CopyFromUtf8(version.Value ?? "");
                break;
        }

        return compare;
    }

    private IEnumerable<RequestOp> Ops(int count, IReadOnlyList<long> leases)
    {
        var put = new HashSet<string>();
        var deleted = new List<DeleteRangeRequest>();
        for (int i = 0; i < count; i++)
        {
            switch (random.Next(4))
            {
                case 0:
                    RangeRequest range = Range();
                    range.Revision = random.Chance(0.8) ? 0 : range.Revision;
                    yield return new RequestOp { RequestRange = range };
                    break;
                case 1 when Delete() is var delete && !put.Any(key => IsIn(key, delete)):
                    deleted.Add(delete);
                    yield return new RequestOp { RequestDeleteRange = delete };
                    break;
                default:
                    // A transaction may write a key once only.
                    string written = Key();
                    if (!deleted.Exists(d => IsIn(written, d)) && put.Add(written))
                        yield return new RequestOp { RequestPut = Put(written, leases) };

                    break;
            }
        }
    }

    private static bool IsIn(string key, DeleteRangeRequest delete) => KvModel.IsIn(key, delete.Key.ToStringUtf8(), delete.RangeEnd.ToStringUtf8());

    private PutRequest Put(string key, IReadOnlyList<long> leases) => new()
    {
        Key = ByteString.CopyFromUtf8(key),
        Value = ByteString.CopyFromUtf8(value(random)),
        PrevKv = random.Chance(0.3),
        Lease = leases.Count > 0 && random.Chance(0.2) ? random.Pick(leases) : 0,
    };

    private DeleteRangeRequest Delete()
    {
        (string first, string end) = random.Pick(Ranges);
        return new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(first), RangeEnd = ByteString.CopyFromUtf8(end), PrevKv = random.Chance(0.3) };
    }
}
