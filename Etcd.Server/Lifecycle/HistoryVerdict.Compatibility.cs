using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <content>Supports the format of release 0.2.0, which has only the kind and the evidence.</content>
internal sealed partial record HistoryVerdict
{
    /// <summary>The first word of a stored verdict. Release 0.2.0 knows only these two kinds, and would ignore any other and serve.</summary>
    private HistoryFault CompatibleFault => Fault == HistoryFault.RolledBack ? Fault : HistoryFault.Diverged;

    private static HistoryVerdict ParseWithoutMember(string text) => new(FaultOf(text.Split(' ')[0]), text.Split(' ', 2)[^1]);
}
