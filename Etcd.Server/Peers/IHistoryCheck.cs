using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Peers;

/// <summary>
/// Detects a peer whose history has diverged from this member's within the same cluster (docs/internals/raft.md, A rolled-back
/// volume). Members exchange <see cref="PeerHeaders.Terms"/> before any Raft message. etcd sends no such header, and is always
/// admitted. Any thread; never blocks.
/// </summary>
internal interface IHistoryCheck
{
    /// <summary>The value of <see cref="PeerHeaders.Terms"/> for a request.</summary>
    string Header { get; }

    /// <summary>Whether the sender of a request shares this member's history.</summary>
    /// <param name="header">Its header.</param>
    /// <param name="response">The header of the response; null for none.</param>
    bool AdmitsRequest(string header, out string? response);

    /// <summary>Whether a peer that has responded shares this member's history, in the judgement of both.</summary>
    bool AdmitsResponse(string header);

    /// <summary>
    /// Adds all terms and the archive lineage to a snapshot's message, as its context. A header could not hold them. etcd ignores the
    /// context.
    /// </summary>
    Message WithOwnHistory(in Message snapshot);

    /// <summary>Whether a snapshot's sender shares this member's history. Attaches the sender's terms and lineage to the snapshot.</summary>
    bool AdmitsSnapshot(ref Message message);

    /// <summary>Whether a response that says that this member was removed is proof of that by itself.</summary>
    /// <param name="header">The response's <see cref="PeerHeaders.Terms"/>.</param>
    bool BelievesRemoval(string? header);

    /// <summary>Reports that a peer is connected to another process that has this member's ID and peer URL.</summary>
    /// <param name="peer">The peer.</param>
    /// <param name="isProven">Whether that process has responded since this one's request, which proves that it is not a dead
    /// predecessor.</param>
    void OnSecondProcess(MemberId peer, bool isProven);
}
