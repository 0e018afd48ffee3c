using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Simulation.Clients;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Liveness;

/// <summary>
/// The client of one member. It writes and reads in an open loop, so that a request that hangs does not hide the next ones, and renews a
/// lease every TTL/3. The safety checkers see its responses like any other client's.
/// </summary>
internal sealed class ProbeClient(SimCluster cluster, Machine machine, LivenessChecker checker, SimRandom random)
    : Requester(cluster, "p" + machine.Name, random)
{
    private const long Interval = 500 * Scheduler.Millisecond;

    private readonly Dictionary<ClientRequest, Probe> _pending = [];
    private readonly ByteString _key = ByteString.CopyFromUtf8("probe-" + machine.Name);
    private readonly long _lease = (long)machine.Id.Value;
    private readonly int _ttlSeconds = random.Pick([5, 5, 10]);
    private Probe? _grant;
    private Probe? _keepAlive;
    private bool _isStopped;

    public bool HasLease => _grant is { Succeeded: true };

    /// <summary>When the last write that succeeded was sent.</summary>
    public long LastServed { get; private set; }

    public void Start()
    {
        _grant = Write(machine.SimMemberProcess!, RaftCommandKind.LeaseGrant, new LeaseGrantRequest { ID = _lease, TTL = _ttlSeconds });
        StartPuts(Interval, valueBytes: 8);
        Every(Interval, simMemberProcess => Read(simMemberProcess, ProbeKind.LinearizableRead));
        Every(Interval, simMemberProcess => Read(simMemberProcess, ProbeKind.SerializableRead));
        Every(_ttlSeconds * Scheduler.Second / 3, KeepAlive);
    }

    public void StartPuts(long interval, int valueBytes)
    {
        var put = new PutRequest { Key = _key, Value = ByteString.CopyFromUtf8(new string('x', valueBytes)) };
        Every(interval, simMemberProcess => Write(simMemberProcess, RaftCommandKind.Put, put));
    }

    public void Stop() => _isStopped = true;

    public override void End(ClientRequest request)
    {
        if (!_pending.Remove(request, out Probe? probe) || !machine.IsUp)
            return;

        probe.IsAnswered = true;
        probe.Error = request.Error;
        if (probe is { Kind: ProbeKind.Write, Succeeded: true })
            LastServed = Math.Max(LastServed, probe.SentAt);

        if (ReferenceEquals(probe, _grant) && HasLease)
            checker.OnLeaseGranted(machine, _lease);
    }

    protected override void Think()
    {
        // An open loop does not react to responses.
    }

    private void Every(long interval, Action<SimMemberProcess> send)
    {
        Cluster.Scheduler.After(Random.NextInt64(interval), Repeat);

        void Repeat()
        {
            if (_isStopped)
                return;

            if (machine is { IsPaused: false, SimMemberProcess: { IsServing: true } simMemberProcess })
                send(simMemberProcess);

            Cluster.Scheduler.After(interval, Repeat);
        }
    }

    private Probe Write(SimMemberProcess simMemberProcess, RaftCommandKind kind, IMessage command)
    {
        var request = new CommandRequest(this, simMemberProcess, kind, command);
        return Track(simMemberProcess, ProbeKind.Write, request, request.Send);
    }

    private void Read(SimMemberProcess simMemberProcess, ProbeKind kind)
    {
        var request = new RangeRead(this, simMemberProcess, new RangeRequest { Key = _key, Serializable = kind == ProbeKind.SerializableRead });
        Track(simMemberProcess, kind, request, request.Send);
    }

    private void KeepAlive(SimMemberProcess simMemberProcess)
    {
        // A keep-alive stream handles one request at a time.
        if (!HasLease || _keepAlive is { IsAnswered: false })
            return;

        var request = new RenewRequest(this, simMemberProcess, _lease);
        _keepAlive = Track(simMemberProcess, ProbeKind.KeepAlive, request, request.Send);
    }

    private Probe Track(SimMemberProcess simMemberProcess, ProbeKind kind, ClientRequest request, Action send)
    {
        var probe = new Probe(machine, kind, Cluster.Scheduler.Now);
        _pending.Add(request, probe);
        checker.OnSent(probe);
        Submit(simMemberProcess, request, send);
        return probe;
    }
}
