using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Wal;

namespace Etcd.Server.Node;

/// <summary>
/// Releases log segments and snapshots that a durable checkpoint has made unnecessary. Lagging members are served from raft's memory
/// (RaftOptions.CatchUpEntries); the files are only for this member's own restart.
/// </summary>
/// <param name="files">The disk.</param>
/// <param name="log">The log.</param>
/// <param name="segmentsMax">Segments to keep in any case (--max-wals); 0 keeps all.</param>
internal sealed class LogRetention(IFileSystem files, WriteAheadLog log, int segmentsMax)
{
    /// <summary>Called by the thread that wrote a durable checkpoint; blocks on disk I/O.</summary>
    /// <param name="index">The checkpoint's index.</param>
    /// <param name="node">The member, which deletes its received snapshots.</param>
    public void OnCheckpoint(LogIndex index, MemberNode node)
    {
        // A segment is released when the next one begins, and deleted at a later checkpoint.
        log.ReleaseAtCut(index);
        WalPurge.RunOnce(files, log.Directory, segmentsMax);
        node.ForgetSnapshotsThrough(index);
    }
}
