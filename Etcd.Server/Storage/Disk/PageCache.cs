using Etcd.Server.Storage.Corruption;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// A bounded cache of segment file pages, with CLOCK eviction: a page that was used again survives one more round. Once the
/// cache is full, it admits a page only on the second read within a short time, even if that is for another record
/// (<see cref="Wants"/>). Pages are ordinary arrays, so a reader can keep using one after its eviction. Any thread; hits take
/// no lock.
/// </summary>
internal sealed class PageCache(long bytesMax)
{
    // Time is counted in turns. One turn is as many file reads as there are pages in a full cache.
    private readonly uint _readsPerTurn = (uint)Math.Max(1, bytesMax / StoreFormat.PageBytes);
    private readonly Lock _gate = new();
    private readonly List<Page> _pages = [];
    private long _bytesMax = bytesMax;
    private long _bytes;
    private int _hand;
    private uint _reads;

    /// <summary>Corruption found while reading pages.</summary>
    public CorruptionReports Corruptions { get; } = new();

    /// <summary>Whether a page that was just read from its file should be added: if there is room, or if it was also read in this turn or the last.</summary>
    /// <param name="lastRead">The turn in which the page was last read, which this updates; 0 for never.</param>
    public bool Wants(ref byte lastRead)
    {
        uint turns = Interlocked.Increment(ref _reads) / _readsPerTurn;
        byte turn = NumberOf(turns);
        byte last = lastRead;
        lastRead = turn;
        return last == turn || (turns > 0 && last == NumberOf(turns - 1)) || Volatile.Read(ref _bytes) + StoreFormat.PageBytes <= _bytesMax;
    }

    /// <summary>Adds a page, unless another thread has added it in the meantime.</summary>
    public void Add(Page page)
    {
        lock (_gate)
        {
            if (!page.Extent.TryPlace(page))
                return;

            _bytes += page.Bytes.Length;
            Evict();
            _pages.Add(page);
        }
    }

    /// <summary>Sets the limit, and evicts the pages beyond it.</summary>
    public void Resize(long bytes)
    {
        Volatile.Write(ref _bytesMax, bytes);
        if (Volatile.Read(ref _bytes) <= bytes)
            return;

        lock (_gate)
            Evict();
    }

    private void Evict()
    {
        while (_bytes > _bytesMax && _pages.Count > 0)
        {
            if (_hand >= _pages.Count)
                _hand = 0;

            Page candidate = _pages[_hand];
            if (candidate.WasUsed)
            {
                candidate.WasUsed = false;
                _hand++;
                continue;
            }

            candidate.Extent.Forget(candidate);
            _bytes -= candidate.Bytes.Length;
            _pages[_hand] = _pages[^1];
            _pages.RemoveAt(_pages.Count - 1);
        }
    }

    // The number cycles from 1 to 255.
    private static byte NumberOf(uint turn) => (byte)((turn % byte.MaxValue) + 1);

    public sealed class Page(Extent extent, int number, byte[] bytes)
    {
        private volatile bool _wasUsed;

        public Extent Extent { get; } = extent;

        public int Number { get; } = number;

        public byte[] Bytes { get; } = bytes;

        /// <summary>Whether the page was used since the clock hand last passed.</summary>
        public bool WasUsed
        {
            get => _wasUsed;
            set => _wasUsed = value;
        }
    }
}
