using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Snapshots.State;

/// <summary>
/// Exports and replaces the whole replicated state, for members that are too far behind to catch up from the log. Called by the apply thread,
/// between batches, with everything applied also published.
/// </summary>
internal interface IStateSnapshots
{
    /// <summary>The configuration as of the last applied entry.</summary>
    ConfState Configuration { get; }

    /// <summary>Pins the state as of the last applied entry. Returns immediately; the state is written out elsewhere.</summary>
    /// <param name="applied">The index of the last applied entry; stored in the snapshot.</param>
    /// <param name="term">The entry's term; stored in the snapshot.</param>
    /// <returns>The state. The caller must dispose it.</returns>
    ISnapshotContent Export(LogIndex applied, Term term);

    /// <summary>
    /// Bytes included in the snapshot message itself (raftpb.Snapshot.data): the membership in etcd's JSON, which a Go member reads before it
    /// opens the snapshot.
    /// </summary>
    ReadOnlyMemory<byte> MembershipData { get; }

    /// <summary>
    /// Replaces the whole state and makes it visible before returning. Reads in progress finish on the old state. Watchers continue from the
    /// new state if its history allows, and are otherwise cancelled as compacted.
    /// </summary>
    /// <param name="content">The output of any member's <see cref="Export"/> (a bbolt database without a trailing hash); seekable.</param>
    /// <param name="index">The index of the last entry included.</param>
    /// <param name="term">That entry's term.</param>
    /// <exception cref="InvalidDataException">The content is invalid. Nothing was replaced.</exception>
    /// <exception cref="IOException">
    /// The content cannot be read or stored, usually because the disk is full. Nothing was replaced, and no files are left behind.
    /// </exception>
    void Install(Stream content, LogIndex index, Term term);

    /// <summary>
    /// As <see cref="Install"/>, for a database that etcd left in the member's folder. Call it before anything is applied. On return, the
    /// state is durable in the store's folder.
    /// </summary>
    /// <param name="content">The database.</param>
    /// <param name="mark">The database's position in the log.</param>
    /// <param name="members">The members at that position, according to the log.</param>
    /// <exception cref="InvalidDataException">The database is corrupt. No files are left behind.</exception>
    /// <exception cref="IOException">The database cannot be read or stored, usually because the disk is full. No files are left behind.</exception>
    void TakeOver(Stream content, CheckpointMark mark, ClusterState.Snapshot members);

    /// <summary>As <see cref="Install"/>, for the state of the store's newest checkpoint. Call it before anything is applied.</summary>
    /// <param name="folder">The store's folder.</param>
    /// <exception cref="StoreException">Its files are corrupt or missing.</exception>
    /// <exception cref="InvalidDataException">The state other than keys is corrupt.</exception>
    void Load(StoreFolder folder);

    /// <summary>
    /// As <see cref="Load"/>, but without the keys, because they are corrupt. This is enough to find the other members. Until the whole state
    /// is installed, nothing can be applied and no key can be read.
    /// </summary>
    /// <param name="folder">The store's folder.</param>
    void LoadWithoutKeys(StoreFolder folder);
}
