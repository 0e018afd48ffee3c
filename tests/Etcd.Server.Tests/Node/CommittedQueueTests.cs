using Etcd.Server.Node.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests.Node;

/// <summary>Entries that were committed together still leave one by one.</summary>
public sealed class CommittedQueueTests
{
    private readonly CommittedQueue _queue = new();

    [Fact]
    public void A_hold_stops_in_the_middle_of_entries_that_were_committed_together()
    {
        Commit(1, 2, 3, 4);
        Commit(5);
        _queue.Hold(after: new LogIndex(2));
        Assert.Equal([1UL, 2], TakeEntries());
        Assert.Equal((false, false), (_queue.HasWork(snapshots: true), _queue.IsEmpty));

        _queue.Release();
        Assert.True(_queue.HasWork(snapshots: true));
        Assert.Equal([3UL, 4, 5], TakeEntries());
        Assert.Equal((false, true), (_queue.HasWork(snapshots: true), _queue.IsEmpty));
    }

    [Fact]
    public void A_snapshot_keeps_its_place_between_entries()
    {
        var snapshot = new Snapshot(new LogIndex(9), new Term(1), new ConfState([], []), default);
        Commit(1, 2);
        _queue.Enqueue(snapshot);
        Commit(10, 11);
        Assert.False(_queue.TryPeekSnapshot(out _));
        Assert.Equal([1UL, 2], TakeEntries());
        Assert.True(_queue.TryPeekSnapshot(out Snapshot? peeked));
        Assert.Same(snapshot, peeked);
        _queue.Take();
        Assert.False(_queue.HasSnapshot);
        Assert.Equal([10UL, 11], TakeEntries());
    }

    private void Commit(params ulong[] indexes) =>
        _queue.Enqueue([.. indexes.Select(index => new Entry(new Term(1), new LogIndex(index), EntryType.Normal, default))]);

    private List<ulong> TakeEntries()
    {
        List<ulong> taken = [];
        for (; _queue.TryPeekEntry(out Entry entry); _queue.Take())
            taken.Add(entry.Index.Value);

        return taken;
    }
}
