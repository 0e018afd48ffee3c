namespace Etcd.Server.Storage.Index;

/// <summary>
/// Remembers how many keys a paged list has left. Each page reports that count, and at an older revision counting visits every key, so a
/// list would take quadratic time. An entry never becomes wrong: history is immutable, and a key keeps its handle for as long as a revision
/// in which it exists can be read. Any thread.
/// </summary>
internal sealed class RemainingCounts
{
    // A collision costs one recount.
    private const int Slots = 256;
    private const int CountMin = 100;
    private const int RangeEndBytesMax = 1024;

    private readonly Entry?[] _entries = new Entry?[Slots];

    /// <summary>The number of keys from <paramref name="firstKey"/> to the end of the range; null if it is unknown.</summary>
    public long? Find(long revision, uint firstKey, ReadOnlySpan<byte> rangeEnd) =>
        Volatile.Read(ref SlotOf(revision, firstKey)) is { } entry
        && entry.Revision == revision && entry.FirstKey == firstKey && rangeEnd.SequenceEqual(entry.RangeEnd)
            ? entry.Count
            : null;

    /// <summary>Remembers a count for <see cref="Find"/>. The first key must exist at the revision.</summary>
    public void Add(long revision, uint firstKey, ReadOnlySpan<byte> rangeEnd, long count)
    {
        if (count >= CountMin && rangeEnd.Length <= RangeEndBytesMax)
            Volatile.Write(ref SlotOf(revision, firstKey), new Entry(revision, firstKey, rangeEnd.ToArray(), count));
    }

    private ref Entry? SlotOf(long revision, uint firstKey) => ref _entries[(uint)HashCode.Combine(revision, firstKey) % Slots];

    private sealed record Entry(long Revision, uint FirstKey, byte[] RangeEnd, long Count);
}
