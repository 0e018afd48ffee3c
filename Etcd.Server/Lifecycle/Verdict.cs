using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>Proof against a member's data. It is stored with that data, because whoever gave it may not be there at the next start.</summary>
/// <param name="Fault">The kind of proof.</param>
/// <param name="Evidence">The proof, for the operator.</param>
/// <param name="Member">The member's ID; none if release 0.2.0 has stored the verdict.</param>
/// <param name="Cluster">Its cluster.</param>
internal sealed record Verdict(HistoryFault Fault, string Evidence, MemberId Member = default, ulong Cluster = 0)
{
    public MemberState State => Fault switch
    {
        HistoryFault.Removed => MemberState.Removed,
        HistoryFault.Diverged => MemberState.Diverged,
        _ => MemberState.RolledBack,
    };

    /// <summary>A kind that this release does not know counts as diverged.</summary>
    public static Verdict Parse(string text)
    {
        static HistoryFault FaultOf(string name) => Enum.TryParse(name, out HistoryFault fault) ? fault : HistoryFault.Diverged;

        return text.Split(' ', 3) is [_, var details, var evidence] && details.Split(':') is [var kind, var id, var clusterId, ..]
            && PeerIdentity.TryParseId(id, out MemberId member) && PeerIdentity.TryParseId(clusterId, out MemberId cluster)
                ? new(FaultOf(kind), evidence, member, cluster.Value)
                : new(FaultOf(text.Split(' ')[0]), text.Split(' ', 2)[^1]);
    }

    /// <summary>The first word is for release 0.2.0, which knows only those two kinds, and would serve despite any other.</summary>
    public string Format() =>
        $"{(Fault == HistoryFault.RolledBack ? Fault : HistoryFault.Diverged)} {Fault}:{Member}:{Cluster:x} {Evidence.ReplaceLineEndings(" ")}";
}
