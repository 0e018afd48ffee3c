using Etcd.Server.Storage.Disk;
using Etcd.TestKit;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Storage.Disk;

/// <summary>
/// Goal: a store much larger than its cache is read at random without pushing out the pages that are used all the time, and without work for the
/// garbage collector. Method: one run of records in a file, a cache for a few of its pages, and the number of reads that the disk sees.
/// </summary>
public sealed class PageCacheTests
{
    private const int Pages = 100;
    private const int CachedPages = 4;
    private const int RecordBytes = 200;

    private readonly SimDisk _disk = new();
    private readonly byte[] _data = new byte[Pages * StoreFormat.PageBytes];
    private readonly Extent _extent;

    public PageCacheTests()
    {
        new Random(7).NextBytes(_data);
        var file = StoreFile.Create(_disk, "/1.seg", 1);
        var place = new ExtentPlace(file.Append([_data]), _data.Length, IndexBytes: 0, IndexCrc: 0);
        _extent = new Extent(new PageCache(CachedPages * StoreFormat.PageBytes), file, place, Extent.PageCrcs(_data));
    }

    [Fact]
    public void All_pages_stay_while_there_is_room()
    {
        ReadPages(0, CachedPages);
        Assert.Equal(0, ReadsOf(() => ReadPages(0, CachedPages)));
    }

    [Fact]
    public void A_page_that_is_used_stays_while_others_are_read_once()
    {
        ReadPages(0, CachedPages);
        ReadPages(50, 1);
        ReadPages(50, 1);
        Assert.Equal(40, ReadsOf(() => ReadPages(5, 40)));
        Assert.Equal(0, ReadsOf(() => ReadPages(50, 1)));
    }

    [Fact]
    public void Page_that_is_reread_much_later_is_not_cached()
    {
        ReadPages(0, 30);
        Assert.Equal(60, ReadsOf(() =>
        {
            ReadPages(10, 20);
            ReadPages(10, 20);
            ReadPages(10, 20);
        }));
    }

    [Fact]
    public void Records_are_right_wherever_they_are()
    {
        for (int round = 0; round < 2; round++)
        {
            for (int at = 0; at + RecordBytes <= _data.Length; at += RecordBytes)
                Assert.True(_extent.Read(at, RecordBytes).Span.SequenceEqual(_data.AsSpan(at, RecordBytes)), $"the record at {at}");
        }
    }

    [Fact]
    public void A_read_takes_the_memory_of_its_record()
    {
        ReadPages(0, Pages);
        int page = 0;
        long took = Allocations.OfTheLeastBatch(Pages, () => ReadPages(page++ % Pages, 1));
        Assert.True(took < Pages * 2 * RecordBytes, $"{took} bytes for {Pages} records of {RecordBytes}");
    }

    private void ReadPages(int first, int count)
    {
        for (int page = first; page < first + count; page++)
            _extent.Read((page * StoreFormat.PageBytes) + 100, RecordBytes);
    }

    private long ReadsOf(Action body)
    {
        long before = _disk.Reads;
        body();
        return _disk.Reads - before;
    }
}
