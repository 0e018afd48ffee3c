using System.Text;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle.History;

/// <content>Supports peers that run release 0.3.0 or earlier.</content>
internal sealed partial class HistoryCheck
{
    /// <summary>Returns the terms in a snapshot's message. Release 0.2.0 sends them only in the request's header.</summary>
    private static string SenderTermsOf(in Message snapshot, string header) =>
        snapshot.Context.IsEmpty ? header : Encoding.ASCII.GetString(snapshot.Context.Span);

    /// <summary>Releases up to 0.3.0 report a removal without their terms. It is believed only from a current member.</summary>
    private static bool BelievesRemovalWithoutTerms(MemberId peer, ClusterState.Snapshot cluster) => cluster.Find(peer) is not null;
}
