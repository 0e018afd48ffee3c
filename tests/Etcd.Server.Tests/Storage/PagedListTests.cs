using Etcd.Server.Storage;
using Etcd.Server.Storage.Index;

namespace Etcd.Server.Tests.Storage;

/// <summary>The pages of a list at an older revision report exact counts, and only the first one counts the keys.</summary>
public sealed class PagedListTests
{
    private const int Keys = 1000;
    private const int PageKeys = 50;

    private readonly MvccStore _store = new();
    private readonly StoreImport _state = new();

    public PagedListTests()
    {
        _store.Replace(_state, -1, -1);
        for (int i = 0; i < Keys; i++)
            _store.Put(Key(i));
    }

    [Fact]
    public void Interleaved_lists_keep_their_own_counts_while_keys_change()
    {
        long whole = _store.CurrentRevision;
        long withoutLast = _store.Delete(Key(Keys - 1));
        for (int first = 0; first < 900; first += PageKeys)
        {
            _store.Delete(Key(first + PageKeys));
            _store.Put(Key(first + PageKeys) + "new");
            Assert.Equal(Keys - first, Count(first, "\0", whole));
            Assert.Equal(Keys - first - 1, Count(first, "\0", withoutLast));
            Assert.Equal(900 - first, Count(first, Key(900), whole));
            Assert.Equal(Keys - first - 1, Count(first + 1, "\0", whole));
        }
    }

    [Fact]
    public void A_page_takes_its_count_from_the_previous_one()
    {
        long revision = _store.Put("later") - 1;
        KeyIndex index = _state.Index;
        Assert.True(new IndexReader(index, index.Root).TryFind(StoreTestExtensions.Bytes(Key(0)), out uint first));

        // A wrong count survives only if no page counts again.
        index.RemainingCounts.Add(revision, first, [], 5000);

        for (int at = 0; at < 500; at += PageKeys)
            Assert.Equal(5000 - at, Count(at, "\0", revision));
    }

    private static string Key(int number) => $"key{number:d4}";

    private long Count(int first, string end, long revision)
    {
        var result = new RangeResult();
        var query = new RangeQuery { Key = StoreTestExtensions.Bytes(Key(first)), RangeEnd = StoreTestExtensions.Bytes(end), Limit = PageKeys, Revision = revision };
        Assert.Equal(ReadStatus.Ok, _store.Range(query, result));
        return result.Count;
    }
}
