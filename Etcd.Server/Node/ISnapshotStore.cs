using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node;

/// <summary>
/// Keeps snapshots received from the leader: the snapshot folder, or a recording fake. Called by the log thread, except
/// <see cref="OpenDatabase"/>, which the apply thread calls. Any exception is final, as for <see cref="ILogStore"/>.
/// </summary>
internal interface ISnapshotStore
{
    /// <summary>Makes a received snapshot durable: first its state, then the file with its position in the log.</summary>
    /// <param name="snapshot">Its position in the log.</param>
    /// <param name="file">The received file, already durable; the store takes ownership.</param>
    void Save(Snapshot snapshot, string file);

    /// <summary>Opens the state of a saved snapshot; seekable, disposed by the caller.</summary>
    Stream OpenDatabase(LogIndex index);

    /// <summary>Deletes snapshots older than one that is installed and recorded in the log. Any thread.</summary>
    void PurgeBefore(LogIndex index);

    /// <summary>Deletes a received file that raft rejected.</summary>
    void Discard(string file);
}
