using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>
/// Keeps leases alive over one stream, without waiting for responses. Now and then it abandons one: only a lease that
/// expires shows whether its last acknowledged renewal counted.
/// </summary>
internal sealed class SimLeaseHolder : Requester
{
    private const int LeasesMax = 12;
    private const int InFlightMax = 1000;

    private readonly List<long> _leases = [];
    private readonly int _ttl;
    private long _lastLease;
    private KeepAliveCall? _stream;

    public SimLeaseHolder(SimCluster cluster, int number, SimRandom random)
        : base(cluster, "l" + number, random)
    {
        // Below the ids of the other clients.
        _lastLease = number * 1_000_000L;
        _ttl = random.Next(2, 9);
        User = cluster.Options.RightsRate > 0 ? SimAdministrator.SomeUser(random) : null;
    }

    public void Start()
    {
        Think();
        Renew();
    }

    protected override void Think() => Cluster.Scheduler.After(Random.LogUniform(Scheduler.Millisecond, 500 * Scheduler.Millisecond), Grant);

    private void Grant()
    {
        if (!Cluster.ClientsRun)
            return;

        if (SomeMember() is not { } member)
        {
            Think();
        }
        else if (!SignIn(member))
        {
            // A deposed leader acknowledges no batch with a lease that it does not know, which would hide its mistakes.
            if (_leases.Count == LeasesMax || _stream is { InFlight: > LeasesMax })
            {
                Think();
                return;
            }

            _leases.Add(++_lastLease);
            Send(member, RaftCommandKind.LeaseGrant, new LeaseGrantRequest { ID = _lastLease, TTL = _ttl });
        }
    }

    private void Renew()
    {
        if (!Cluster.ClientsRun)
        {
            _stream?.Cancel();
            return;
        }

        if (_stream is { HasEnded: false } && (_stream.InFlight > InFlightMax || Random.Chance(0.005)))
            _stream.Cancel();

        if (_stream is not { HasEnded: false } && SomeMember() is { } member)
        {
            _stream = new KeepAliveCall(this, member, onGone: lease => _leases.Remove(lease));
            Submit(member, _stream, _stream.Open);
        }

        _leases.RemoveAll(_ => Random.Chance(0.02));
        if (_stream is { HasEnded: false })
            _stream.Send([.. _leases.Where(_ => Random.Chance(0.7))]);

        Cluster.Scheduler.After(Random.LogUniform(Scheduler.Millisecond, 600 * Scheduler.Millisecond), Renew);
    }

    private SimMemberProcess? SomeMember() => Random.Pick(Cluster.Machines).SimMemberProcess is { IsServing: true } member ? member : null;
}
