using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;

namespace Etcd.Server.Node;

/// <summary>Reads of the store. Thread-safe.</summary>
internal interface IReads
{
    /// <summary>
    /// Completes when every write acknowledged anywhere in the cluster before this call is visible to readers here
    /// (raft thesis 6.4). Completes synchronously if there is nothing to wait for.
    /// </summary>
    ValueTask LinearizeAsync(CancellationToken cancellation);

    /// <summary>Completes when an acknowledged compaction has finished its work.</summary>
    Task WhenCompactedAsync(long revision);

    /// <summary>
    /// Exports the whole state as of the last applied entry. Cheap and non-blocking for others; the caller disposes it. Fails
    /// with "server stopped".
    /// </summary>
    Task<StateExport> ExportAsync();

    /// <summary>
    /// Returns the space freed by compaction to the file system; completes when that is done. Other requests go on. Fails
    /// with <see cref="IOException"/> if the disk is full, and with "server stopped".
    /// </summary>
    Task DefragmentAsync();

    /// <summary>The store, for reads only.</summary>
    MvccStore Store { get; }
}
