namespace Etcd.Server.Peers;

/// <summary>
/// Distinguishes this cluster from one that was created again with the same IDs (docs/internals/raft.md, A late survivor). Members
/// exchange <see cref="Header"/> before any Raft message. Any thread.
/// </summary>
internal interface IIncarnations
{
    /// <summary>The value of <see cref="PeerHeaders.Incarnations"/>. Never blocks.</summary>
    string Header { get; }

    /// <summary>Whether a peer may share this member's history. Never blocks.</summary>
    /// <param name="header">The peer's header. etcd sends none, and is always admitted.</param>
    bool Admits(string header);

    /// <summary>Remembers the incarnations of a peer that has accepted a request at its own URL. Waits for the disk if there are new ones.</summary>
    /// <param name="header">The header of its response, which was admitted.</param>
    void Learn(string header);
}
