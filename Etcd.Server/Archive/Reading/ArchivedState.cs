using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// A state that was rebuilt from an archive and can be saved as a snapshot. It is kept in temporary files next to the
/// snapshot's path, which disposing deletes. One thread at a time.
/// </summary>
/// <param name="replay">The replay that built the state.</param>
/// <param name="state">The state.</param>
/// <param name="point">The point that the state represents.</param>
internal sealed class ArchivedState(TimelineReplay replay, StateExport state, RestoredPoint point) : IDisposable
{
    /// <summary>The point that the state represents.</summary>
    public RestoredPoint Point { get; set; } = point;

    /// <summary>Saves it as a snapshot.</summary>
    public void Save() => replay.Save(state);

    /// <summary>Streams the state as a snapshot, without saving it. Dispose the stream before this object.</summary>
    public Stream OpenSnapshot() => new SnapshotStream(state);

    /// <inheritdoc/>
    public void Dispose()
    {
        state.Dispose();
        replay.Dispose();
    }
}
