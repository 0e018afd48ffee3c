using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests.Node;

/// <summary>Which thread does which work in a cluster.</summary>
public sealed partial class MemberOrderTests
{
    [Fact]
    public void A_peers_reader_neither_writes_nor_applies()
    {
        Follow();
        _node.Deliver(AfterCommitted(1));
        Assert.Empty(_trace);
        Assert.Equal((1, 1), (_events.LogWakes, _events.ApplyWakes));
    }

    [Fact]
    public void The_log_thread_of_a_member_with_peers_does_not_apply()
    {
        Follow();
        _node.Deliver(AfterCommitted(1) with { Commit = new LogIndex(2) });
        _node.RunLogOnce();
        Assert.Equal(["append 2", "sync", "send AppResp 2"], _trace);
    }

    [Fact]
    public void A_request_waits_for_one_write_at_most_though_the_log_is_never_idle()
    {
        Follow();
        _node.Deliver(AfterCommitted(1));
        _ = _node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Put, []));
        _log.DuringSync = () => _node.Deliver(AfterCommitted(2));
        _node.RunLogOnce();
        Assert.Contains("send Prop 2", _trace);
    }

    private static Message AfterCommitted(ulong after) => Append(1, after, Entry(1, after + 1)) with { Commit = new LogIndex(after) };

    /// <summary>Leaves entry 1 durable and not committed.</summary>
    private void Follow()
    {
        _node.Deliver(Append(1, 0, Entry(1, 1)));
        Drain();
        _trace.Clear();
        _events.LogWakes = _events.ApplyWakes = 0;
    }

    private sealed class Events : IMemberEvents
    {
        public int LogWakes { get; set; }

        public int ApplyWakes { get; set; }

        public void OnLogWork() => LogWakes++;

        public void OnApplyWork() => ApplyWakes++;
    }
}
