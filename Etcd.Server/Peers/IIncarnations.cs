namespace Etcd.Server.Peers;

/// <summary>
/// Tells this cluster from one that was created again with the same IDs (docs/internals/raft.md, A late survivor). Members exchange
/// <see cref="Header"/> before any raft message. Any thread.
/// </summary>
internal interface IIncarnations
{
    /// <summary>The value of <see cref="PeerHeaders.Incarnations"/>. Never blocks.</summary>
    string Header { get; }

    /// <summary>Whether a peer shares this member's history. Waits for the disk if the header has news.</summary>
    /// <param name="header">The peer's header. etcd and older releases send none, and are always admitted.</param>
    bool Admits(string header);
}
