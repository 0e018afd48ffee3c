using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>The leader's default window beside the queue that its appends wait in.</summary>
public sealed class CatchUpTests
{
    [Fact]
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
}
