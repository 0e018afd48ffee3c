using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Clients;

/// <summary>A keep-alive at any member, which forwards it to the leader.</summary>
internal sealed class RenewRequest(Requester client, SimMemberProcess simMemberProcess, long lease) : ClientRequest
{
    private readonly long _asked = client.Cluster.Scheduler.Now;
    private Task<long>? _ttl;

    public void Send() => _ttl = simMemberProcess.Api.RenewAsync(new LeaseId(lease));

    public override bool IsOver()
    {
        if (_ttl is not { IsCompleted: true } ttl)
            return false;

        Error = !ttl.IsCompletedSuccessfully ? ErrorOf(ttl, client) : ttl.Result > 0 ? null : EtcdErrors.LeaseNotFound;
        client.Cluster.Trace.Mix(14, (ulong)lease, Error is null ? 1UL : 0);
        if (Error is null)
            client.Cluster.History.OnRenewed(lease, _asked);

        if (client.Cluster.Trace.IsOn)
            client.Cluster.Trace.Say(client.Name, $"keep-alive of lease {lease} at {simMemberProcess.Machine.Name}: {Error?.Text ?? "renewed"}");

        client.End(this);
        return true;
    }

    public override void Lost() => client.End(this);
}
