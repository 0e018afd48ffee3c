using System.Globalization;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>One client: it sends each request to some member, with think time in between. Every answer is compared with the model.</summary>
internal sealed class SimClient : Requester
{
    private readonly List<long> _leases = [];
    private readonly SimRandom _more;
    private readonly WideRequests _wide;
    private Machine? _favourite;
    private int _values;
    private long _nextLease;

    /// <summary>Creates a client.</summary>
    /// <param name="cluster">The cluster.</param>
    /// <param name="name">Its name in traces.</param>
    /// <param name="random">Draws the requests that there have always been.</param>
    /// <param name="more">Draws what was added since, so that older seeds keep their requests.</param>
    public SimClient(SimCluster cluster, string name, SimRandom random, SimRandom more)
        : base(cluster, name, random)
    {
        _more = more;
        _wide = new WideRequests(cluster, more, Value);
        User = cluster.Options.RightsRate > 0 ? SimAdministrator.SomeUser(more) : null;
    }

    private SwarmOptions Options => Cluster.Options;

    /// <summary>Starts sending requests, for as long as the cluster allows it.</summary>
    public void Start() => Think();

    protected override void Think() =>
        Cluster.Scheduler.After(Random.LogUniform(Scheduler.Millisecond / 2, SwarmOptions.Ticks(Options.ThinkMsMax)), Ask);

    private void Ask()
    {
        if (!Cluster.ClientsRun)
            return;

        if (_favourite is null || Random.Chance(0.2))
            _favourite = Random.Pick(Cluster.Machines);

        if (_favourite.SimMemberProcess is not { IsServing: true } simMemberProcess)
        {
            // The member is down or not ready: connection refused.
            _favourite = null;
            Think();
            return;
        }

        if (SignIn(simMemberProcess))
            return;

        if (_more.Chance(Options.WideShare))
        {
            AskWide(simMemberProcess);
            return;
        }

        int kind = Random.Next(100);
        if (kind < 35)
        {
            var read = new KeyRead(this, simMemberProcess, Key());
            Begin(simMemberProcess, read, read.Send);
        }
        else if (kind < 45)
        {
            string key = Key();
            simMemberProcess.Machine.Do(simMemberProcess, () => KeyRead.AtOnce(this, simMemberProcess, key));
            Think();
        }
        else if (kind is >= 66 and < 72 && _leases.Count > 0)
        {
            SimMemberProcess member = (_more.Chance(0.5) ? Leading() : null) ?? simMemberProcess;
            var renew = new RenewRequest(this, member, Random.Pick(_leases));
            Begin(member, renew, renew.Send);
        }
        else
        {
            (RaftCommandKind command, IMessage request) = Draw(kind);
            Send(simMemberProcess, command, request);
        }
    }

    private void AskWide(SimMemberProcess simMemberProcess)
    {
        if (_more.Chance(0.5))
        {
            var read = new RangeRead(this, simMemberProcess, _wide.Range());
            Begin(simMemberProcess, read, read.Send);
        }
        else
        {
            Send(simMemberProcess, RaftCommandKind.Txn, _wide.Txn(_leases));
        }
    }

    /// <summary>A member that considers itself the leader; there may be two.</summary>
    private SimMemberProcess? Leading()
    {
        SimMemberProcess[] leading = [.. Cluster.Machines.Where(static m => m.SimMemberProcess?.Raft.Role == RaftRole.Leader).Select(static m => m.SimMemberProcess!)];
        return leading.Length == 0 ? null : Random.Pick(leading);
    }

    private string Key() => "k" + Random.Next(Options.Keys).ToString(CultureInfo.InvariantCulture);

    private string Value() => Value(Random);

    private string Value(SimRandom random) =>
        string.Create(CultureInfo.InvariantCulture, $"{Name}.{++_values}.") + new string('x', random.Next(Options.ValueBytesMax));

    private (RaftCommandKind Kind, IMessage Request) Draw(int kind)
    {
        if (kind >= 90 && Options.Compacts && Cluster.History.Model.Revision > 10)
        {
            long revision = Cluster.History.Model.Revision - Random.Next(0, 20);
            return (RaftCommandKind.Compaction, new CompactionRequest { Revision = Math.Max(1, revision) });
        }

        if (kind >= 80 && Options.Leases)
            return Random.Chance(0.6) || _leases.Count == 0 ? Grant() : Revoke();

        if (kind < 60)
            return Compare();

        return kind < 66
            ? (RaftCommandKind.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(Key()) })
            : (RaftCommandKind.Put, Put(Key()));
    }

    private PutRequest Put(string key)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(Value()) };
        if (Options.Leases && _leases.Count > 0 && Random.Chance(0.3))
            put.Lease = Random.Pick(_leases);

        return put;
    }

    /// <summary>A put on condition that the key is unchanged since the last known state. It may have changed by then.</summary>
    private (RaftCommandKind, IMessage) Compare()
    {
        string key = Key();
        long modified = Cluster.History.Model.At(key, Cluster.History.Model.Revision)?.Modified ?? 0;
        var txn = new TxnRequest();
        txn.Compare.Add(new Compare
        {
            Key = ByteString.CopyFromUtf8(key),
            Target = Etcd.Protocol.Etcdserverpb.Compare.Types.CompareTarget.Mod,
            Result = Etcd.Protocol.Etcdserverpb.Compare.Types.CompareResult.Equal,
            ModRevision = modified,
        });
        txn.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(Value()) } });
        return (RaftCommandKind.Txn, txn);
    }

    private (RaftCommandKind, IMessage) Grant()
    {
        long id = (Fnv.Of(Encoding.UTF8.GetBytes(Name), Fnv.Start) is var h ? (long)(h >> 20) : 0) + ++_nextLease;
        _leases.Add(id);
        return (RaftCommandKind.LeaseGrant, new LeaseGrantRequest { ID = id, TTL = Random.LogUniform(1, 60) });
    }

    private (RaftCommandKind, IMessage) Revoke()
    {
        int at = Random.Next(_leases.Count);
        long id = _leases[at];
        _leases.RemoveAt(at);
        return (RaftCommandKind.LeaseRevoke, new LeaseRevokeRequest { ID = id });
    }
}
