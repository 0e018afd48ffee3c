using Etcd.Server.Storage;

namespace Etcd.Server.Watch;

/// <summary>
/// The newest events, shared by all watchers: complete from <see cref="FirstRevision"/> to the hub's revision. Bounded in events
/// and in bytes; the oldest are dropped first. Previous values are not kept, because they may be far larger than the events.
/// Guarded by the hub's lock.
/// </summary>
internal sealed class EventRing(int eventsMax, long bytesMax, long firstRevision)
{
    private const int InitialSlots = 256;

    private StoreEvent[] _slots = new StoreEvent[Math.Min(InitialSlots, eventsMax)];
    private int _head;
    private int _count;
    private long _bytes;

    /// <summary>The ring holds all events from this revision on.</summary>
    public long FirstRevision { get; private set; } = firstRevision;

    public void Add(in StoreEvent e)
    {
        while (_count > 0 && (_count == eventsMax || _bytes + BytesOf(e) > bytesMax))
            RemoveOldest();

        if (_count == _slots.Length)
            Grow();

        _slots[(_head + _count) % _slots.Length] = e;
        _count++;
        _bytes += BytesOf(e);
    }

    /// <summary>Drops everything; the next events start at <paramref name="firstRevision"/>.</summary>
    public void Reset(long firstRevision)
    {
        _slots = new StoreEvent[Math.Min(InitialSlots, eventsMax)];
        _head = 0;
        _count = 0;
        _bytes = 0;
        FirstRevision = firstRevision;
    }

    /// <summary>
    /// Copies whole revisions, starting at <paramref name="from"/>, until about <paramref name="max"/> events or <paramref name="bytesMax"/> bytes.
    /// </summary>
    /// <returns>Where to continue; <paramref name="end"/> when everything was copied.</returns>
    public long Read(long from, long end, int max, long bytesMax, List<StoreEvent> into)
    {
        long bytes = 0;
        for (int i = IndexOf(from); i < _count; i++)
        {
            ref readonly StoreEvent e = ref this[i];
            if ((into.Count >= max || bytes >= bytesMax) && e.Revision.Main != into[^1].Revision.Main)
                return e.Revision.Main;

            into.Add(e);
            bytes += BytesOf(e);
        }

        return end;
    }

    private static int BytesOf(in StoreEvent e) => e.Key.Length + e.KeyValue.Length;

    private ref readonly StoreEvent this[int index] => ref _slots[(_head + index) % _slots.Length];

    private int IndexOf(long revision)
    {
        int low = 0;
        int high = _count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (this[middle].Revision.Main < revision)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private void RemoveOldest()
    {
        StoreEvent oldest = _slots[_head];
        _slots[_head] = default;
        _head = (_head + 1) % _slots.Length;
        _count--;
        _bytes -= BytesOf(oldest);
        FirstRevision = oldest.Revision.Main + 1;
    }

    private void Grow()
    {
        var larger = new StoreEvent[Math.Min(eventsMax, _slots.Length * 2)];
        for (int i = 0; i < _count; i++)
            larger[i] = this[i];

        _slots = larger;
        _head = 0;
    }
}
