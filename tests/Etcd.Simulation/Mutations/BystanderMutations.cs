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

/// <summary>
/// <c>recover</c> overlooks the archive's writer: the second deployment sees nothing that the first writes after a process's
/// first look.
/// </summary>
internal sealed class OverlookArchiveWriter : BystanderMutation
{
    private readonly Dictionary<string, (HostProcess Writer, long At)> _written = [];
    private readonly Dictionary<HostProcess, long> _firstListed = [];
    private long _writes;

    public override void OnArchived(HostProcess writer, string name) => _written[name] = (writer, ++_writes);

    public override bool Lists(HostProcess reader, string name)
    {
        _firstListed.TryAdd(reader, _writes);
        return !reader.IsOfSecond || _written[name].Writer.IsOfSecond || _written[name].At <= _firstListed[reader];
    }
}

/// <summary>A member withdraws because of any recovery in its archive, also a drill's.</summary>
internal sealed class YieldToDrill : BystanderMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) =>
        lifecycleFacts is ArchiveFacts archive && archive.Surplus.Evidence.Contains("was recovered", StringComparison.Ordinal)
            ? Removed
            : base.Decide(flags, lifecycleFacts);
}

/// <summary>A member withdraws before any peer with a later epoch that has removed its ID, also one of an earlier installation.</summary>
internal sealed class YieldToUnrelatedPeer : BystanderMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) =>
        lifecycleFacts is OpenedDataFacts { Own: var own } open && open.Peers.Any(s => s.Report is { } peer && peer.Epoch() > own.Epoch() && peer.HasRemoved(own.Member))
            ? Removed
            : base.Decide(flags, lifecycleFacts);
}

/// <summary>A member takes a recovered copy with its own addresses for its successor, although it has served beside that.</summary>
internal sealed class IgnoreContacts : BystanderMutation
{
    public override LifecycleDecision Decide(ServerOptions flags, LifecycleFacts lifecycleFacts) => base.Decide(
        flags,
        lifecycleFacts is OpenedDataFacts open
            ? open with { Peers = [.. open.Peers.Select(static s => s with { Report = s.Report is { } r ? r with { Since = long.MaxValue } : null })] }
            : lifecycleFacts);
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
