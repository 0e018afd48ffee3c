namespace Etcd.Server.Node;

/// <summary>
/// Restores a snapshot into the running cluster, in two steps. First, all members receive the snapshot and load it next to
/// their current state. Then one log entry replaces the keys and leases on all of them. Refusals are thrown as
/// <see cref="Primitives.RestoreException"/>. Thread-safe.
/// </summary>
internal interface ILiveRestores
{
    /// <summary>
    /// Distributes a snapshot to all members, and deletes any that was prepared before. A failed or cancelled preparation leaves
    /// nothing behind.
    /// </summary>
    /// <param name="snapshot">The snapshot: etcd's database, then its SHA-256. Each chunk is valid until the next one.</param>
    /// <param name="bytes">Its size; zero if unknown.</param>
    /// <param name="cancellation">Cancels the preparation.</param>
    Task<PreparedSnapshot> PrepareAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> snapshot, long bytes, CancellationToken cancellation);

    /// <summary>Replaces all keys and leases.</summary>
    /// <param name="id">The prepared snapshot.</param>
    /// <param name="cancellation">Stops the wait, not the switch.</param>
    Task<SwitchedState> SwitchAsync(ulong id, CancellationToken cancellation);

    /// <summary>As <see cref="SwitchAsync"/>, but the leases and their keys stay as they are, and those of the snapshot are omitted.</summary>
    Task<SwitchedState> SwitchKeepingLeasesAsync(ulong id, CancellationToken cancellation);

    /// <summary>Deletes a prepared snapshot.</summary>
    /// <param name="id">The snapshot.</param>
    /// <param name="cancellation">Stops the wait.</param>
    Task DiscardAsync(ulong id, CancellationToken cancellation);
}

/// <summary>A snapshot that all members have.</summary>
/// <param name="Id">The snapshot's ID.</param>
/// <param name="Revision">Its last revision.</param>
/// <param name="Keys">Number of keys in it.</param>
internal readonly record struct PreparedSnapshot(ulong Id, long Revision, long Keys);

/// <summary>The outcome of a restore.</summary>
/// <param name="Revision">The first revision of the restored state.</param>
/// <param name="ReplacedRevision">The last revision of the replaced one.</param>
/// <param name="LeaseReport">An encoded restorepb.LeaseReport; empty if the leases were replaced.</param>
internal readonly record struct SwitchedState(long Revision, long ReplacedRevision, ReadOnlyMemory<byte> LeaseReport = default);
