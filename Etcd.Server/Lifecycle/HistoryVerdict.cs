using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle;

/// <summary>
/// Evidence that a member's data must not be served. It is stored with that data, because the source of the evidence may be
/// unavailable at the next start.
/// </summary>
/// <param name="Fault">The kind of fault.</param>
/// <param name="Evidence">A description for the operator.</param>
/// <param name="Member">The member's ID; none if the stored verdict does not name it.</param>
/// <param name="Cluster">Its cluster.</param>
internal sealed record HistoryVerdict(HistoryFault Fault, string Evidence, MemberId Member = default, ulong Cluster = 0)
{
    /// <summary>
    /// Whether the evidence comes from another history or the archive, and not from the member's own cluster. It is then not stored,
    /// and the member only waits while it holds.
    /// </summary>
    public bool IsWait { get; init; }

    public MemberState State => Fault switch
    {
        HistoryFault.Removed => MemberState.Removed,
        HistoryFault.Diverged or HistoryFault.Rival => MemberState.Diverged,
        _ => MemberState.RolledBack,
    };

    /// <summary>Parses a stored verdict. A kind that this release does not know counts as diverged.</summary>
    public static HistoryVerdict Parse(string text)
    {
        return text.Split(' ', 3) is [_, var details, var evidence] && details.Split(':') is [var kind, var id, var clusterId, ..]
            && PeerIdentity.TryParseId(id, out MemberId member) && PeerIdentity.TryParseId(clusterId, out MemberId cluster)
                ? new(FaultOf(kind), evidence, member, cluster.Value)
                : ParseWithoutMember(text);
    }

    /// <summary>Formats the verdict for storage.</summary>
    public string Format() => $"{Fault} {Fault}:{Member}:{Cluster:x} {Evidence.ReplaceLineEndings(" ")}";

    /// <summary>Parses the format of release 0.2.0, which has only the kind and the evidence.</summary>
    private static HistoryVerdict ParseWithoutMember(string text) => new(FaultOf(text.Split(' ')[0]), text.Split(' ', 2)[^1]);

    private static HistoryFault FaultOf(string name) => Enum.TryParse(name, out HistoryFault fault) ? fault : HistoryFault.Diverged;
}
