using Etcd.Server.Admission.Estimates;
using Etcd.Server.Lease;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Storage;

namespace Etcd.Server.Tests.Admission;

/// <summary>Goal: the reserve is what deleting every key takes. Method: compare it with the growth of a real index.</summary>
public sealed class StateSizeTests
{
    private const int Groups = 200;
    private const int SlabBytes = 1 << 20;

    private readonly MvccStore _store = new();

    [Theory]
    [InlineData(0, false)]
    [InlineData(Groups / 2, false)]
    [InlineData(Groups / 2, true)]
    [Trait("Category", "CI")]
    public void The_reserve_covers_the_keys_that_earlier_deletes_left(int deleted, bool isCompactedAndRefilled)
    {
        Fill(Groups);
        Delete(deleted);
        if (isCompactedAndRefilled)
        {
            _store.CompactNow(_store.CurrentRevision);
            Fill(deleted);
        }

        long predicted = _store.MemoryBytes + StateSize.Of(_store, new LeaseManager(TimeProvider.System)).ReserveBytes;
        Delete(Groups);
        Assert.InRange(_store.MemoryBytes + _store.FreeIndexBytes - predicted, -SlabBytes, SlabBytes);
    }

    private void Fill(int groups)
    {
        for (int i = 0; i < groups * 1000; i++)
            _store.Put($"{i:D6}");
    }

    private void Delete(int groups)
    {
        for (int group = 0; group < groups; group++)
        {
            WriteTxn txn = _store.Begin();
            txn.DeleteRange(StoreTestExtensions.Bytes($"{group:D3}"), StoreTestExtensions.Bytes($"{group + 1:D3}"));
            txn.End();
            _store.Publish();
        }
    }
}
