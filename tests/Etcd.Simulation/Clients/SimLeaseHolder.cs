using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>
/// Keeps leases alive over one stream, without waiting for responses. It abandons some of them whenever the stream ends: only a lease
/// that expires shows whether its last acknowledged renewal counted.
/// </summary>
internal sealed class SimLeaseHolder : Requester
{
    private const int LeasesMax = 12;
    private const int InFlightMax = 1000;

    private readonly List<long> _leases = [];
    private long _lastLease;
    private KeepAliveCall? _stream;

    public SimLeaseHolder(SimCluster cluster, int number, SimRandom random)
        : base(cluster, "l" + number, random)
    {
        // Below the ids of the other clients.
        _lastLease = number * 1_000_000L;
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
            if (_leases.Count == LeasesMax)
            {
                Think();
                return;
            }

            _leases.Add(++_lastLease);
            Send(member, RaftCommandKind.LeaseGrant, new LeaseGrantRequest { ID = _lastLease, TTL = Random.Next(2, 9) });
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

        if (_stream is { HasEnded: true })
        {
            _leases.RemoveAll(_ => Random.Chance(0.5));
            _stream = null;
        }

        if (_stream is null && SomeMember() is { } member)
        {
            _stream = new KeepAliveCall(this, member, onGone: lease => _leases.Remove(lease));
            Submit(member, _stream, _stream.Open);
        }

        _stream?.Send([.. _leases.Where(_ => Random.Chance(0.7))]);
        Cluster.Scheduler.After(Random.LogUniform(Scheduler.Millisecond, 600 * Scheduler.Millisecond), Renew);
    }

    private SimMemberProcess? SomeMember() => Random.Pick(Cluster.Machines).SimMemberProcess is { IsServing: true } member ? member : null;
}
