using Etcd.Server.Integrity;
using Etcd.Server.Io;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Wal;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Archive.Writing;

/// <summary>The dependencies of the archive writer: the archive, and the member that writes it.</summary>
internal sealed record ArchiveDependencies
{
    public required ArchiveLocation Location { get; init; }

    public required IArchiveTarget Target { get; init; }

    public required ArchiveDeleter Deletes { get; init; }

    public required ArchiveOptions Options { get; init; }

    public required MemberNode Node { get; init; }

    public required MvccStore Store { get; init; }

    /// <summary>The member and its cluster.</summary>
    public required MemberMetadata Owner { get; init; }

    /// <summary>
    /// Whether the member's cluster has yet to serve, because its data is being compared with the archive. It writes nothing there
    /// meanwhile.
    /// </summary>
    public required Func<bool> IsCheckPending { get; init; }

    /// <summary>
    /// The member's newest committed terms, oldest first. Terms of earlier epochs are omitted, because a recovery has superseded
    /// them.
    /// </summary>
    public required Func<TermSpan[]> Terms { get; init; }

    /// <summary>The other members, and for how long each has been connected.</summary>
    public required Func<IEnumerable<(MemberId Id, TimeSpan? ActiveFor)>> Others { get; init; }

    /// <summary>The disk of the member's log.</summary>
    public required IFileSystem Files { get; init; }

    /// <summary>The folder of the member's log.</summary>
    public required string LogFolder { get; init; }

    public required ArchiveBookmark Bookmark { get; init; }

    /// <summary>Exports the whole state.</summary>
    public required Func<Task<StateExport>> Export { get; init; }

    /// <summary>The hashes of all members.</summary>
    public required IHashSource Hashes { get; init; }

    public required TimeProvider Clock { get; init; }

    public required ILogger Logger { get; init; }

    /// <summary>Cancelled when the member begins to stop.</summary>
    public required CancellationToken Stopping { get; init; }

    /// <summary>Cancelled when a stopping member no longer waits for the archive.</summary>
    public required CancellationToken Abandoned { get; init; }

    public required ArchiveStatus Status { get; init; }

    public required PinnedRestoreStates PinnedRestores { get; init; }

    /// <summary>The member's wall clock, in Unix time.</summary>
    public long Now => Clock.GetUtcNow().ToUnixTimeSeconds();
}
