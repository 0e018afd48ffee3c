namespace Etcd.Client;

/// <summary>
/// A cache's latest changes, numbered by ever-growing positions. A reader keeps only its position, so an idle reader holds no memory. Invariant: the
/// history after <see cref="Floor"/> has no gaps. Guarded by the cache's lock.
/// </summary>
internal sealed class CacheHistory(int revisionsMax, long bytesMax)
{
    private const int LengthAtFirst = 16;

    private EtcdWatchBatch?[] _ring = new EtcdWatchBatch?[Math.Min(LengthAtFirst, revisionsMax)];
    private long _bytes;

    /// <summary>History up to and including this revision is unknown.</summary>
    public long Floor { get; private set; }

    /// <summary>The position of the oldest change kept.</summary>
    public long First { get; private set; }

    /// <summary>The position of the next change.</summary>
    public long End { get; private set; }

    public void Add(EtcdWatchBatch batch)
    {
        if (End - First == _ring.Length && _ring.Length < revisionsMax)
            Grow();
        if (End - First == _ring.Length)
            Forget();
        Slot(End++) = batch;
        _bytes += batch.Bytes;
        while (_bytes > bytesMax && End - First > 1)
            Forget();
    }

    /// <summary>Forgets all changes. History up to this revision is now unknown, so even readers that were up to date find a gap.</summary>
    public void Restart(long revision)
    {
        Array.Clear(_ring);
        _bytes = 0;
        First = ++End;
        Floor = revision;
    }

    /// <summary>Returns changes from a position on, up to a maximum number.</summary>
    public EtcdWatchBatch[] From(long place, int most)
    {
        var batches = new EtcdWatchBatch[Math.Min(End - place, most)];
        for (int i = 0; i < batches.Length; i++)
            batches[i] = Slot(place + i)!;
        return batches;
    }

    /// <summary>The position of the first change at or after this revision.</summary>
    public long PositionOf(long revision)
    {
        (long low, long high) = (First, End);
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            if (Slot(middle)!.Revision < revision)
                low = middle + 1;
            else
                high = middle;
        }

        return low;
    }

    private ref EtcdWatchBatch? Slot(long place) => ref _ring[place % _ring.Length];

    private void Forget()
    {
        ref EtcdWatchBatch? oldest = ref Slot(First++);
        _bytes -= oldest!.Bytes;
        Floor = oldest.Revision;
        oldest = null;
    }

    private void Grow()
    {
        var larger = new EtcdWatchBatch?[Math.Min((long)_ring.Length * 2, revisionsMax)];
        for (long place = First; place < End; place++)
            larger[place % larger.Length] = Slot(place);
        _ring = larger;
    }
}
