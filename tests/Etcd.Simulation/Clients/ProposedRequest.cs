using Etcd.Server.Commands;
using Etcd.Server.Quota;
using Etcd.Simulation.Members;
using Google.Protobuf;

namespace Etcd.Simulation.Clients;

/// <summary>A call that carries a command for the log.</summary>
internal abstract class ProposedRequest(Requester client, SimMemberProcess simMemberProcess, RaftCommandKind kind, IMessage what) : ClientRequest
{
    // More bytes than any request needs.
    private const int Room = 8000;

    public SimMemberProcess SimMemberProcess { get; } = simMemberProcess;

    protected Requester Client { get; } = client;

    protected SimCluster Cluster => Client.Cluster;

    protected IMessage What { get; } = what;

    protected RaftCommand Command { get; } = RaftCommand.Create(kind, what.ToByteArray());

    protected CallContext Call { get; } = new(client.Call.Token);

    /// <summary>Null until it is sent.</summary>
    protected Task<ApplyOutcome>? Response { get; private set; }

    public virtual void Send()
    {
        SpaceQuota quota = SimMemberProcess.Api.Member.Quota;
        if (quota.UsedBytes + Room >= quota.Bytes || quota.IndexBytes + Room >= quota.IndexBytesMax)
            Cluster.History.OnLackOfRoom(SimMemberProcess.Machine.Id);

        Response = SimMemberProcess.Api.SendAsync(Command, Call);
        Cluster.Trace.Mix(10, SimMemberProcess.Machine.Id.Value, Command.Id, (ulong)Command.Kind);
        if (Cluster.Trace.IsOn)
            Cluster.Trace.Say(Client.Name, $"asks {SimMemberProcess.Machine.Name}: {Command.Kind} {What} (request {Command.Id:x}) {Command.Retryable}");
    }

    /// <summary>Cancels the call, in the member's process. Whatever the member still responds is checked as usual.</summary>
    public void Cancel()
    {
        // Members ignore the cancellation of a sign-in: a spare token does no harm.
        if (Response is not { IsCompleted: false } || Command.Kind == RaftCommandKind.Authenticate)
            return;

        Cluster.History.Failover.OnCancelled(Command.Id, Cluster.Consensus.CommittedTerm(SimMemberProcess.Applied));
        Call.Cancel();
        Client.End(this);
    }

    public override bool IsOver()
    {
        if (Response is not { IsCompleted: true } response)
            return false;

        if (!response.IsCanceled || !Call.CancellationToken.IsCancellationRequested)
            Check(response);

        return true;
    }

    public override void Lost() => Client.End(this);

    /// <summary>Checks the completed call, and ends it for the client.</summary>
    protected abstract void Check(Task<ApplyOutcome> response);
}
