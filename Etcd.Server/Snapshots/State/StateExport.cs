using System.Text;
using Etcd.Server.Bolt;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Times;

namespace Etcd.Server.Snapshots.State;

/// <summary>
/// The replicated state at one index, as etcd's database. Creating one is cheap (<see cref="IStateSnapshots.Export"/>), but the first use of
/// <see cref="Length"/> visits all records. One thread at a time, and not one that serves requests.
/// </summary>
internal sealed class StateExport(IEnumerable<BoltBucket> buckets, string? storageVersion, HistoryPin? history = null) : ISnapshotContent
{
    private IReadOnlyList<BoltBucket>? _buckets = [.. buckets];
    private BoltWriter? _writer;

    /// <summary>The last entry included.</summary>
    public LogIndex Index { get; internal init; }

    /// <summary>That entry's term.</summary>
    public Term Term { get; internal init; }

    /// <summary>The store's revision.</summary>
    public long Revision => history?.Revision ?? 0;

    /// <summary>The last compaction; -1 if there was none.</summary>
    public long CompactRevision => history?.CompactRevision ?? -1;

    /// <summary>The version recorded in the state; null below 3.6.</summary>
    public string? StorageVersion { get; } = storageVersion;

    /// <inheritdoc/>
    public long Length => Writer.Length;

    /// <summary>The content, in any order.</summary>
    public IReadOnlyList<BoltBucket> Buckets => _buckets ?? throw new ObjectDisposedException(nameof(StateExport));

    private BoltWriter Writer => _writer ??= new BoltWriter(Buckets);

    /// <summary>
    /// The same state with its lease TTLs reset, for users' files, which etcd may read. Unless
    /// --experimental-enable-lease-checkpoint is set, etcd renews a lease only for the recorded remaining time, so it would expire
    /// although its owner is alive. The result takes ownership of the state from this object.
    /// </summary>
    public StateExport WithLeaseTtlsReset() =>
        new(Buckets.Select(b => b.Name == StateBuckets.Lease ? new BoltBucket(b.Name, () => new ResetTtlLeaseCursor(b.Open())) : b),
            StorageVersion, history)
        {
            Index = Index,
            Term = Term,
        };

    /// <inheritdoc/>
    public void WriteTo(Stream target) => Writer.WriteTo(target);

    /// <summary>
    /// As <see cref="WriteTo"/>, for callers that wait between chunks; see <see cref="BoltWriter.Chunks"/>. Reads nothing before the first
    /// chunk is requested.
    /// </summary>
    public IEnumerable<ReadOnlyMemory<byte>> Chunks()
    {
        foreach (ReadOnlyMemory<byte> piece in Writer.Chunks())
            yield return piece;
    }

    /// <summary>
    /// etcd's hash of the whole state: CRC-32C over the buckets' names, keys and values in order, without values that naturally differ
    /// between members (the index, its term, the store's version, and times, which a member knows only since it runs a version that keeps them).
    /// </summary>
    /// <param name="cancellation">Takes effect within some hundred records.</param>
    /// <exception cref="OperationCanceledException">The call was cancelled.</exception>
    public uint Hash(CancellationToken cancellation = default)
    {
        uint hash = 0;
        foreach (BoltBucket bucket in Buckets.Where(b => b.Name != TimeRecords.Bucket).OrderBy(b => b.Name, StringComparer.Ordinal))
        {
            hash = Crc32C.Append(hash, Encoding.Latin1.GetBytes(bucket.Name));
            BoltCursor cursor = bucket.Open();
            for (int at = 0; cursor.MoveNext(); at++)
            {
                if ((at & 255) == 0)
                    cancellation.ThrowIfCancellationRequested();

                if (bucket.Name != StateBuckets.Meta || !IsMemberSpecific(cursor.Key))
                    hash = Crc32C.Append(Crc32C.Append(hash, cursor.Key), cursor.Value);
            }
        }

        return hash;
    }

    /// <summary>Releases the state.</summary>
    public void Dispose()
    {
        _buckets = null;
        _writer = null;
        history?.Dispose();
    }

    private static bool IsMemberSpecific(ReadOnlySpan<byte> key) =>
        key.SequenceEqual("consistent_index"u8) || key.SequenceEqual("term"u8) || key.SequenceEqual("storageVersion"u8);
}
