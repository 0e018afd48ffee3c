using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Google.Protobuf;

namespace Etcd.Server.Tests.Node;

/// <summary>When a peer's reader writes in place of the log thread.</summary>
public sealed partial class MemberOrderTests
{
    [Fact]
    public void A_reader_applies_what_is_committed_then_syncs_then_answers_and_wakes_no_thread()
    {
        Follow();
        _node.DeliverAppends([AfterCommitted(1), Append(1, 2, Entry(1, 3)) with { Commit = new LogIndex(1) }]);
        Assert.Equal(["apply 1", "publish 1", "append 2 3", "sync", "send AppResp 2", "send AppResp 2"], _trace);
        Assert.Equal((0, 0, new LogIndex(1)), (_events.LogWakes, _events.ApplyWakes, _events.Proven));
    }

    [Theory]
    [InlineData((int)RaftCommandKind.DeleteRange, 1)]
    [InlineData((int)RaftCommandKind.Txn, 1)]
    [InlineData((int)RaftCommandKind.Put, 100_000)]
    [InlineData((int)RaftCommandKind.Put, 1, true)]
    public void A_write_does_not_wait_for_an_entry_that_may_take_long_to_apply(int kind, int bytes, bool prevKv = false)
    {
        Follow((RaftCommandKind)kind, bytes, prevKv);
        _node.DeliverAppends([AfterCommitted(1)]);
        Assert.Equal(["append 2", "sync", "send AppResp 2"], _trace);
        Assert.Equal(1, _events.ApplyWakes);
    }

    [Fact]
    public void A_reader_stays_free_for_the_commit_of_an_earlier_entry()
    {
        Follow();
        _node.DeliverAppends([Append(1, 1, Entry(1, 2))]);
        Assert.Empty(_trace);
        Assert.Equal(1, _events.LogWakes);
        _node.RunLogOnce();
        Assert.Equal(["append 2", "sync", "send AppResp 2"], _trace);
    }

    [Fact]
    public void A_reader_leaves_its_entries_to_a_log_thread_that_has_work()
    {
        _node.Deliver(AfterCommitted(0));
        _node.DeliverAppends([AfterCommitted(1)]);
        Assert.Empty(_trace);
        _node.RunLogOnce();
        Assert.Equal(["append 1", "append 2", "sync"], _trace.Take(3));
    }

    [Fact]
    public void What_arrives_during_a_readers_sync_wakes_the_log_thread()
    {
        Follow();
        _log.DuringSync = () => _node.Deliver(Append(1, 2, Entry(1, 3)));
        _node.DeliverAppends([AfterCommitted(1)]);
        Assert.Equal(1, _events.LogWakes);
        Assert.Equal(2UL, _peers.Sent[^1].Index.Value);
        _node.RunLogOnce();
        Assert.Equal(3UL, _peers.Sent[^1].Index.Value);
    }

    [Fact]
    public void A_reader_wakes_the_log_thread_now_and_then_to_prepare_space()
    {
        Follow();
        for (ulong after = 1; after <= 200; after++)
            _node.DeliverAppends([AfterCommitted(after)]);

        Assert.InRange(_events.LogWakes, 1, 10);
    }

    [Fact]
    public void A_readers_failed_write_ends_the_member_and_is_not_confirmed()
    {
        _log.Fails = true;
        _node.DeliverAppends([AfterCommitted(0)]);
        Assert.True(_node.Failed.IsFaulted);
        _log.Fails = false;
        _node.DeliverAppends([AfterCommitted(1)]);
        Assert.Equal(["append 1"], _trace);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_log_thread_and_the_end_of_the_log_wait_for_a_readers_sync(bool ends)
    {
        var other = new Thread(ends ? _node.EndLog : () => _node.RunLogOnce());
        bool waited = false;
        _log.DuringSync = () =>
        {
            other.Start();
            SpinWait.SpinUntil(() => (other.ThreadState & (ThreadState.WaitSleepJoin | ThreadState.Stopped)) != 0, TimeSpan.FromSeconds(60));
            waited = other.IsAlive;
        };
        _node.DeliverAppends([AfterCommitted(0)]);
        other.Join();
        Assert.True(waited);
    }

    private static Message AfterCommitted(ulong after) => Append(1, after, Entry(1, after + 1)) with { Commit = new LogIndex(after) };

    /// <summary>Leaves entry 1 durable and not committed.</summary>
    private void Follow(RaftCommandKind kind = RaftCommandKind.Put, int bytes = 1, bool prevKv = false)
    {
        var command = RaftCommand.Create(kind, new PutRequest { Key = ByteString.CopyFrom(new byte[bytes]), PrevKv = prevKv }.ToByteArray());
        command.Seal(1, 0);
        _node.Deliver(Append(1, 0, Entry(1, 1) with { Data = command.Data }));
        Drain();
        _trace.Clear();
        _events.LogWakes = _events.ApplyWakes = 0;
    }

    private sealed class Events : IMemberEvents
    {
        public int LogWakes { get; set; }

        public int ApplyWakes { get; set; }

        public LogIndex Proven { get; private set; }

        public void OnLogWork() => LogWakes++;

        public void OnApplyWork() => ApplyWakes++;

        public void OnLogProven(LogIndex index) => Proven = index;
    }
}
