using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Quota;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>
/// The operator of a cluster with a small quota or little memory. After a NOSPACE alarm, it compacts the history, defragments the members and lowers the alarms.
/// A member whose index is still too large gets more memory.
/// </summary>
internal sealed class SimQuotaOperator : Requester
{
    private Queue<ulong> _toLower = [];
    private int _step;

    public SimQuotaOperator(SimCluster cluster, SimRandom random)
        : base(cluster, "space", random) => User = "root";

    public void Start()
    {
        if (Cluster.Options.LimitsSpace)
            Think();
    }

    protected override void Think() =>
        Cluster.Scheduler.After(MustSignIn ? Scheduler.Millisecond : Random.LogUniform(Scheduler.Second / 2, 2 * Scheduler.Second), Act);

    private void Act()
    {
        if (!Cluster.ClientsRun)
            return;

        if (Cluster.History.Cluster.Full.IsEmpty)
        {
            _step = 0;
            Think();
            return;
        }

        // It goes on where it was, with any member that answers: many machines may be down or removed for good.
        SimMemberProcess[] serving = [.. Cluster.Machines.Where(m => m.SimMemberProcess is { IsServing: true } && Cluster.Membership.IsMember(m.Id)).Select(static m => m.SimMemberProcess!)];
        if (serving.Length == 0)
            Think();
        else if (Random.Pick(serving) is var simMemberProcess && !SignIn(simMemberProcess))
            Relieve(simMemberProcess);
    }

    private void Relieve(SimMemberProcess simMemberProcess)
    {
        switch (_step++)
        {
            case 0:
                Send(simMemberProcess, RaftCommandKind.Compaction, new CompactionRequest { Revision = Cluster.History.Model.Revision });
                break;
            case 1:
                Defragment();
                Think();
                break;
            case 2:
                _toLower = new Queue<ulong>(Cluster.History.Cluster.Full);
                Lower(simMemberProcess);
                Cluster.Machines.FindAll(static m => m.SimMemberProcess is { Api.Member.Quota.IndexShare: > SpaceQuota.NearlyFullShare }).ForEach(static m => m.RestartWithMoreMemory());
                break;
            default:
                Lower(simMemberProcess);
                break;
        }
    }

    private void Lower(SimMemberProcess simMemberProcess)
    {
        ulong member = _toLower.Dequeue();
        if (_toLower.Count == 0)
            _step = 0;

        Send(simMemberProcess, RaftCommandKind.Alarm, new AlarmRequest
        {
            Action = AlarmRequest.Types.AlarmAction.Deactivate,
            Alarm = AlarmType.Nospace,
            MemberID = member,
        });
    }

    private void Defragment()
    {
        foreach (Machine machine in Cluster.Machines)
        {
            if (machine.SimMemberProcess is { } simMemberProcess)
            {
                machine.Do(simMemberProcess, () => simMemberProcess.Pending.Add(new Defragmentation(this, machine, simMemberProcess.Api.Member.DefragmentAsync())));
            }
        }
    }

    /// <summary>A defragmentation. It may only fail because the disk is full or has damaged the data.</summary>
    private sealed class Defragmentation(SimQuotaOperator keeper, Machine machine, Task done) : ClientRequest
    {
        public override bool IsOver()
        {
            if (done.IsFaulted && keeper.Cluster.Options is { NoSpaceRate: 0, DamageRate: 0 })
                throw new SimulationFailure("space", $"{machine.Name} could not defragment", done.Exception);

            return done.IsCompleted;
        }

        public override void Lost()
        {
        }
    }
}
