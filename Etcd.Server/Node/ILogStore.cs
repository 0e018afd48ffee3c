using Etcd.Server.Raft;

namespace Etcd.Server.Node;

/// <summary>
/// Makes the node's log durable: the WAL, or a recording fake. One thread at a time. Any exception is
/// final: the state on disk is then unknown, and the member must stop (a failed sync must not be retried, because the
/// kernel may have dropped the pages that it could not write).
/// </summary>
internal interface ILogStore
{
    /// <summary>Writes without guaranteeing durability.</summary>
    /// <param name="hardState">The new hard state, if it changed.</param>
    /// <param name="entries">New entries; the first may overwrite existing ones.</param>
    void Append(HardState? hardState, ReadOnlySpan<Entry> entries);

    /// <summary>
    /// Records that a snapshot replaces the log up to its index. The snapshot's files are already durable; when this returns, so are
    /// the record and everything appended before.
    /// </summary>
    void SaveSnapshot(Snapshot snapshot);

    /// <summary>Returns when everything appended so far is on stable storage.</summary>
    void Sync();

    /// <summary>Does a small step of work that makes later appends cheaper; called when there is nothing to append.</summary>
    /// <returns>Whether there is more to prepare.</returns>
    bool PrepareAhead();
}
