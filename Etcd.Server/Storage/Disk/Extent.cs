using System.Buffers;
using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// A run of records in a segment file: the records' bytes back to back, followed by their index (<see cref="ExtentIndex"/>). Each page of
/// records is checked against its CRC whenever it is read from disk. Any thread.
/// </summary>
internal sealed class Extent
{
    private readonly PageCache _cache;
    private readonly uint[] _crcs;
    private readonly PageCache.Page?[] _pages;
    private readonly byte[] _lastReads;

    public Extent(PageCache cache, StoreFile file, ExtentPlace place, uint[] pageCrcs)
    {
        _cache = cache;
        _crcs = pageCrcs;
        _pages = new PageCache.Page?[pageCrcs.Length];
        _lastReads = new byte[pageCrcs.Length];
        File = file;
        Place = place;
    }

    public StoreFile File { get; }

    public ExtentPlace Place { get; }

    public static uint[] PageCrcs(ReadOnlySpan<byte> data)
    {
        uint[] crcs = new uint[(data.Length + StoreFormat.PageBytes - 1) / StoreFormat.PageBytes];
        for (int page = 0; page < crcs.Length; page++)
            crcs[page] = Crc32C.Append(0, PageOf(data, page));

        return crcs;
    }

    /// <summary>Reads a range of the records' bytes, from the cache where possible.</summary>
    /// <param name="offset">Offset into the records' bytes.</param>
    /// <param name="length">Number of bytes.</param>
    public ReadOnlyMemory<byte> Read(int offset, int length)
    {
        if (TryReadShort(offset, length, waits: true, out ReadOnlyMemory<byte> bytes))
            return bytes;

        // Read a large record at once, and keep it out of the cache.
        int first = offset / StoreFormat.PageBytes;
        int last = (offset + length - 1) / StoreFormat.PageBytes;
        int end = Math.Min((last + 1) * StoreFormat.PageBytes, Place.DataBytes);
        byte[] pages = LargeArrayAllocator.Bytes(end - (first * StoreFormat.PageBytes));
        ReadPages(first, pages);
        return pages.AsMemory(offset - (first * StoreFormat.PageBytes), length);
    }

    /// <summary>
    /// As <see cref="Read"/>, for one or two pages that are in this cache or in the system's.
    /// It leaves corruption for <see cref="Read"/> to find.
    /// </summary>
    public bool TryReadWithoutWaiting(int offset, int length, out ReadOnlyMemory<byte> bytes) =>
        TryReadShort(offset, length, waits: false, out bytes);

    /// <summary>Reads the index after the records and checks it. The caller reports corruption.</summary>
    /// <param name="buffer">Replaced by a larger one if too small.</param>
    /// <exception cref="StoreException">The index is corrupt.</exception>
    public void CheckIndex(ref byte[] buffer)
    {
        if (buffer.Length < Place.IndexBytes)
            buffer = LargeArrayAllocator.Bytes(Place.IndexBytes);

        Span<byte> index = buffer.AsSpan(0, Place.IndexBytes);
        File.ReadExactly(index, Place.Offset + Place.DataBytes);
        if (Crc32C.Append(0, index) != Place.IndexCrc)
            throw new StoreException(StoreError.Corrupt, "store: checksum mismatch of an index", File.Path, Place.Offset + Place.DataBytes);
    }

    /// <summary>Reads all records, bypassing the cache.</summary>
    /// <param name="into">Room for <see cref="ExtentPlace.DataBytes"/>.</param>
    public void ReadAll(Span<byte> into) => ReadPages(0, into);

    /// <summary>Returns a cached page, or null.</summary>
    public byte[]? TryGetPage(int number)
    {
        if (Volatile.Read(ref _pages[number]) is not { } page)
            return null;

        if (!page.WasUsed)
            page.WasUsed = true;

        return page.Bytes;
    }

    /// <summary>Reads pages without caching or checking them; see <see cref="Check"/>.</summary>
    /// <param name="first">The first page.</param>
    /// <param name="into">Room for whole pages; the last page of the run may be shorter.</param>
    /// <exception cref="StoreException">The file is too short. The corruption is reported.</exception>
    public void ReadUnchecked(int first, Span<byte> into)
    {
        try
        {
            File.ReadExactly(into, OffsetOf(first));
        }
        catch (StoreException e)
        {
            throw Reported(e);
        }
    }

    /// <summary>Checks a page that <see cref="ReadUnchecked"/> read.</summary>
    /// <exception cref="StoreException">The page is not what was written. The corruption is reported.</exception>
    public void Check(int number, ReadOnlySpan<byte> page)
    {
        try
        {
            Verify(number, page);
        }
        catch (StoreException e)
        {
            throw Reported(e);
        }
    }

    /// <summary>Adds a page that was read and checked to the cache, if it is worth a place there.</summary>
    public void Offer(int number, ReadOnlySpan<byte> page)
    {
        if (_cache.Wants(ref _lastReads[number]))
            _cache.Add(new PageCache.Page(this, number, page.ToArray()));
    }

    /// <summary>For the cache: stores a page unless one is already there.</summary>
    public bool TryPlace(PageCache.Page page) => Interlocked.CompareExchange(ref _pages[page.Number], page, null) is null;

    /// <summary>For the cache: drops a page.</summary>
    public void Forget(PageCache.Page page) => Volatile.Write(ref _pages[page.Number], null);

    /// <summary>Returns a page of <paramref name="data"/>, which begins on a page boundary.</summary>
    public static ReadOnlySpan<byte> PageOf(ReadOnlySpan<byte> data, int page)
    {
        int start = page * StoreFormat.PageBytes;
        return data.Slice(start, Math.Min(StoreFormat.PageBytes, data.Length - start));
    }

    private long OffsetOf(int page) => Place.Offset + ((long)page * StoreFormat.PageBytes);

    private bool TryReadShort(int offset, int length, bool waits, out ReadOnlyMemory<byte> bytes)
    {
        bytes = default;
        if (length == 0)
            return true;

        int first = offset / StoreFormat.PageBytes;
        int last = (offset + length - 1) / StoreFormat.PageBytes;
        int inFirst = offset - (first * StoreFormat.PageBytes);
        if (first == last && TryGetPage(first) is { } page)
        {
            bytes = page.AsMemory(inFirst, length);
            return true;
        }

        if (last > first + 1)
            return false;

        byte[] record = new byte[length];
        int head = Math.Min(length, StoreFormat.PageBytes - inFirst);
        if (!TryCopyFromPage(first, inFirst, record.AsSpan(0, head), waits)
            || (head < length && !TryCopyFromPage(last, 0, record.AsSpan(head), waits)))
        {
            return false;
        }

        bytes = record;
        return true;
    }

    // Most pages of a large store are read for one record and not again soon. So they are read into a borrowed buffer: a new array for each would
    // keep the garbage collector busy.
    private bool TryCopyFromPage(int number, int from, Span<byte> into, bool waits)
    {
        if (TryGetPage(number) is { } cached)
        {
            cached.AsSpan(from, into.Length).CopyTo(into);
            return true;
        }

        byte[] buffer = ArrayPool<byte>.Shared.Rent(StoreFormat.PageBytes);
        try
        {
            Span<byte> page = buffer.AsSpan(0, Math.Min(StoreFormat.PageBytes, Place.DataBytes - (number * StoreFormat.PageBytes)));
            if (waits)
                ReadPages(number, page);
            else if (!File.TryReadCached(page, OffsetOf(number)) || !IsIntact(number, page))
                return false;

            page.Slice(from, into.Length).CopyTo(into);
            Offer(number, page);
            return true;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    // The reader gets the exception; the report goes to the code that can repair the corruption.
    private void ReadPages(int first, Span<byte> into)
    {
        try
        {
            CheckPages(first, into);
        }
        catch (StoreException e)
        {
            throw Reported(e);
        }
    }

    /// <summary>Reads pages, bypassing the cache, and checks them. The caller reports corruption.</summary>
    /// <param name="first">The first page.</param>
    /// <param name="into">Room for whole pages, or up to the end of the records.</param>
    /// <exception cref="StoreException">Names the first page that is corrupt.</exception>
    public void CheckPages(int first, Span<byte> into)
    {
        File.ReadExactly(into, OffsetOf(first));
        for (int page = 0; page * StoreFormat.PageBytes < into.Length; page++)
            Verify(first + page, PageOf(into, page));
    }

    private StoreException Reported(StoreException damage)
    {
        _cache.Corruptions.Report(damage, isLost: true, this);
        return damage;
    }

    private bool IsIntact(int number, ReadOnlySpan<byte> page) => Crc32C.Append(0, page) == _crcs[number];

    private void Verify(int number, ReadOnlySpan<byte> page)
    {
        if (!IsIntact(number, page))
            throw new StoreException(StoreError.Corrupt, "store: checksum mismatch of a page of records", File.Path, OffsetOf(number));
    }
}

/// <summary>The place of a run in its file, as recorded in the manifest.</summary>
/// <param name="Offset">Where the records begin.</param>
/// <param name="DataBytes">Size of the records.</param>
/// <param name="IndexBytes">Size of the index after them.</param>
/// <param name="IndexCrc">CRC-32C of the index, which holds the CRCs of the records' pages.</param>
internal readonly record struct ExtentPlace(long Offset, int DataBytes, int IndexBytes, uint IndexCrc);
