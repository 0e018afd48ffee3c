using Etcd.Server.Primitives;

namespace Etcd.Server.Apply;

/// <summary>When to make the state durable, so that the log before it can be dropped.</summary>
internal sealed record CheckpointOptions
{
    /// <summary>Checkpoint after this many entries (--snapshot-count).</summary>
    public long Entries { get; init; } = Limits.CheckpointEntries;

    /// <summary>Checkpoint after this many bytes of records or of entries, if that comes first.</summary>
    public long Bytes { get; init; } = Limits.CheckpointBytes;

    /// <summary>Lowers <see cref="Bytes"/> while the state is small.</summary>
    public long BytesMin { get; init; } = long.MaxValue;

    /// <summary>When this many bytes of records exist only in memory, further entries wait for a checkpoint.</summary>
    public long UnwrittenBytesMax { get; init; } = 8 * Limits.CheckpointBytes;

    /// <summary>
    /// The number of bytes after which a checkpoint is due. Each checkpoint lists all runs, leases, users and roles, so a larger
    /// state is checkpointed less often.
    /// </summary>
    public long BytesFor(long storeBytes, long leaseBytes, int metaRecords) =>
        Math.Min(Bytes, Math.Max(BytesMin, (storeBytes / 32) + leaseBytes + (4096L * metaRecords)));
}
