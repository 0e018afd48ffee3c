using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Raft;
using Etcd.Simulation.Volumes;

namespace Etcd.Simulation.Mutations;

/// <summary>A bug that only <see cref="BystanderPhase"/> can find. This base class changes nothing.</summary>
internal class BystanderMutation : VolumeMutation
{
    protected static LifecycleDecision Removed { get; } = new(LifecycleStep.Withdraw, "a peer has its ID as removed") { Fault = HistoryFault.Removed };
}

/// <summary>The second deployment's <c>recover</c> overlooks an idle writer: it sees no marks, which are all that such a writer adds and deletes.</summary>
internal sealed class OverlookArchiveWriter : BystanderMutation
{
    public override bool Lists(HostProcess reader, string name) =>
        !(reader.IsOfSecond && reader.Host.Name == "recover" && name.Contains("/marks/", StringComparison.Ordinal));
}

/// <summary>The members, or else <c>recover</c>, see only the timelines of their own deployment.</summary>
internal sealed class OverlookBranches(bool inRecover) : BystanderMutation
{
    private readonly Dictionary<string, bool> _isOfSecond = [];

    public override void OnArchived(HostProcess writer, string name) => _isOfSecond.TryAdd(name.Split('/')[2], writer.IsOfSecond);

    public override bool Lists(HostProcess reader, string name) =>
        (reader.Host.Name == "recover" || reader.Status.Order is not null) != inRecover || _isOfSecond[name.Split('/')[2]] == reader.IsOfSecond;
}

/// <summary>A serving member yields to a peer that holds a recovery of its history, also a drill's.</summary>
internal sealed class YieldToDrill : BystanderMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => base.Decide(
        flags,
        lifecycleFacts is OpenedDataFacts open
            ? open with { HasServed = false, HasLeader = false, Peers = [.. open.Peers.Where(s => s.Report?.Epoch() != open.Own.Epoch())] }
            : lifecycleFacts);
}

/// <summary>A member withdraws before any peer with a later epoch that has removed its ID, also one of an earlier installation.</summary>
internal sealed class YieldToUnrelatedPeer : BystanderMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) =>
        lifecycleFacts is OpenedDataFacts { Own: var own } open && open.Peers.Any(s => s.Report is { } peer && peer.Epoch() > own.Epoch() && peer.HasRemoved(own.Member))
            ? Removed
            : base.Decide(flags, lifecycleFacts);
}

/// <summary>A restored member is replaced because the cluster at its peers' URLs has once removed its ID.</summary>
internal sealed class ReplaceRestored : BystanderMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => lifecycleFacts switch
    {
        OpenedDataFacts { Own: { Terms: "" } own } open when open.Peers.Any(s => s.Report?.HasRemoved(own.Member) == true) => Removed,
        WithdrawnFacts { IsRetired: true } => new(LifecycleStep.Replace),
        _ => base.Decide(flags, lifecycleFacts),
    };
}
