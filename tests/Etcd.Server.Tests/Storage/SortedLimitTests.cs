using System.Text;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Storage;

/// <summary>Goal: a sorted read with a limit, as for the head of a lock's queue, needs no memory for each key. Method: comparison with the whole list.</summary>
public sealed class SortedLimitTests
{
    [Fact]
    [Trait("Category", "Random")]
    public void Sorted_read_with_a_limit_returns_a_prefix_of_the_full_list() => Seeded.EachRandom(1, random =>
    {
        var store = new MvccStore();
        for (int i = 0; i < 3000; i++)
        {
            WriteTxn txn = store.Begin();
            for (int put = 0; put < 5; put++)
                txn.Put(Encoding.ASCII.GetBytes($"{random.Next(2000)}/{put}"), [], LeaseId.None);

            txn.End();
        }

        store.Publish();
        foreach (RangeSortTarget target in Enum.GetValues<RangeSortTarget>().Except([RangeSortTarget.Value]))
        {
            foreach (RangeSortOrder order in new[] { RangeSortOrder.Descend, RangeSortOrder.Ascend }.Take(target == RangeSortTarget.Key ? 1 : 2))
            {
                var query = new RangeQuery { Key = "\0"u8, RangeEnd = "\0"u8, SortTarget = target, SortOrder = order, MaxCreateRevision = 2500 };
                var whole = new RangeResult();
                var limited = new RangeResult { Memory = Reservation.Within(300_000) };
                store.Range(query, whole);
                store.Range(query with { Limit = 7 }, limited);

                Assert.Equal((whole.Count, true), (limited.Count, limited.More));
                Assert.Equal(whole.Kvs[..7].ToArray().Select(static kv => kv.ToArray()), limited.Kvs.ToArray().Select(static kv => kv.ToArray()));
            }
        }
    });
}
