using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Reading;

/// <summary>A state that was built from an archive. It is on the disk, beside the snapshot that it can become; disposing deletes it. One thread at a time.</summary>
/// <param name="replay">What built it.</param>
/// <param name="state">The state.</param>
/// <param name="point">What it is.</param>
internal sealed class ArchivedState(TimelineReplay replay, StateExport state, RestoredPoint point) : IDisposable
{
    /// <summary>What was taken from the archive.</summary>
    public RestoredPoint Point { get; set; } = point;

    /// <summary>Saves it as a snapshot.</summary>
    public void Save() => replay.Save(state);

    /// <summary>Reads it as a snapshot that is not saved. Dispose the result first.</summary>
    public Stream OpenSnapshot() => new SnapshotStream(state);

    /// <inheritdoc/>
    public void Dispose()
    {
        state.Dispose();
        replay.Dispose();
    }
}
