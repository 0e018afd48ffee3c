using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Reads;

/// <summary>All that a read needs, at one moment.</summary>
/// <param name="Index">The index. It changes only when the whole state is replaced.</param>
/// <param name="Root">The root of the index's tree. Its live map is valid for exactly <paramref name="Revision"/>.</param>
/// <param name="Segments">The log.</param>
/// <param name="Revision">The newest main revision.</param>
/// <param name="CompactRevision">The last compaction's revision; -1 if there was none, as in etcd.</param>
internal readonly record struct StoreState(
    KeyIndex Index, IndexNode Root, LogSegment[] Segments, long Revision, long CompactRevision);

/// <summary>The state in one object, so that a single reference write publishes it.</summary>
internal sealed class StoreView(StoreState state)
{
    public StoreState State { get; } = state;
}
