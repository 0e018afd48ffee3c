using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>A leader with default options does not flood a follower that is behind.</summary>
public sealed class CatchUpTests
{
    [Fact]
    [Trait("Category", "CI")]
    public void A_follower_that_is_further_behind_than_its_queue_holds_catches_up_without_a_dropped_append()
    {
        MemberId follower = Group.Id(3);
        var group = new Group(3);
        group.Campaign(1);
        group.Drop = m => m.To == follower;
        Entry[] large = [new Entry(default, default, EntryType.Normal, new byte[500_000])];
        for (long bytes = 0; bytes < 2L * Limits.PeerStreamBytesMax; bytes += large[0].Data.Length)
        {
            group.Step(1, new Message { Type = MessageType.Prop, Entries = large });
            group.Settle();
        }

        // The follower takes the leader's probe, and then reads nothing more.
        LogIndex before = group[3].LastIndex;
        group.Drop = m => m.To == follower && group[3].LastIndex > before;
        group.Sent.Clear();
        group.Tick(1);

        using var outbox = new PeerOutbox();
        outbox.MsgApp.Attach(out _);
        Message[] appends = [.. group.Sent.Where(m => m.To == follower && m is { Type: MessageType.App, Entries.Length: > 0 })];
        Assert.True(appends.Length > 2, "the leader sends ahead");
        Assert.Equal([PeerChannel.MsgApp], appends.Select(append => outbox.Add(append)).Distinct().ToArray());

        group.Drop = _ => false;
        group.Tick(1);
        Assert.Equal(group[1].LastIndex, group[3].Committed);
    }

    [Fact]
    public void A_large_probe_is_retried_without_its_entries()
    {
        var group = new Group(3);
        group.Campaign(1);
        group.Drop = m => m.To == Group.Id(3) && m.Type == MessageType.App;
        group.Step(1, new Message { Type = MessageType.Unreachable, From = Group.Id(3) });
        group.Sent.Clear();
        group.Propose(1, new string('x', 100_000));
        group.Tick(1, 3);
        Assert.Equal([1, 0, 0, 0], group.Sent.FindAll(group.Drop).Select(m => m.Entries.Length));

        group.Drop = _ => false;
        group.Tick(1, 2);
        Assert.Equal(group[1].LastIndex, group[3].Committed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reads_cause_one_append_per_heartbeat_interval_to_a_follower_that_answers_only_heartbeats(bool isProbed)
    {
        MemberId follower = Group.Id(3);
        var group = new Group(3);
        group.Campaign(1);
        group.Drop = m => m.To == follower && m.Type == MessageType.App;
        if (isProbed)
            group.Step(1, new Message { Type = MessageType.Unreachable, From = follower });
        group.Propose(1, "a");

        for (int interval = 1; interval <= 2; interval++)
        {
            group.Sent.Clear();
            group.Tick(1);
            for (int read = 0; read < 100; read++)
            {
                group.Step(1, Group.Proposal(EntryType.Normal, $"{interval} {read}") with { Type = MessageType.ReadIndex });
                group.Settle();
            }

            Assert.Equal(100 * interval, group.Reads.Count);
            Assert.Single(group.Sent, group.Drop);
        }

        group.Drop = _ => false;
        group.Tick(1);
        Assert.Equal(group[1].LastIndex, group[3].Committed);
    }
}
