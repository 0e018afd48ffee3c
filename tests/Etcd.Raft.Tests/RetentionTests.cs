using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>What a leader retains for a follower whose snapshot takes long, and when it lets go.</summary>
public sealed class RetentionTests
{
    private const ulong Newest = 2;
    private const ulong EntriesThatFit = 50;

    private readonly Group _group = new(3, options => options with
    {
        CatchUpEntries = (int)Newest,
        CatchUpBytesMax = (long)EntriesThatFit * (1 + EntryChunks.EntryFootprintBytes),
    });

    public RetentionTests()
    {
        _group.Campaign(1);
        _group.Drop = m => m.To == Group.Id(3);
        Write(10);
        _group.Drop = m => m.Type == MessageType.Snap;
        _group.Tick(1);
        Write(20);
    }

    private ulong Retained => _group[1].Applied.Value - _group[1].ForgottenIndex.Value;

    [Fact]
    public void One_snapshot_is_enough_though_writes_continue()
    {
        _group.Step(3, Assert.Single(_group.Sent, _group.Drop));
        _group.Settle();
        Write(1);
        Assert.Single(_group.Sent, _group.Drop);
        Assert.Equal((_group[1].LastIndex, Newest), (_group[3].Applied, Retained));
    }

    [Fact]
    public void Beyond_the_byte_limit_the_entries_are_dropped()
    {
        Write(30);
        Assert.Equal(EntriesThatFit, Retained);
        Write(2);
        Assert.Equal(Newest, Retained);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 620)]
    public void Nothing_stays_for_a_failed_transfer_or_a_follower_that_fell_silent(bool hasFailed, int ticks)
    {
        _group.Drop = m => m.To == Group.Id(3);
        _group.Step(1, new Message { Type = MessageType.SnapStatus, From = Group.Id(3), Reject = hasFailed });
        _group.Tick(1, ticks);
        Write(1);
        Assert.Equal(Newest, Retained);
    }

    [Fact]
    public void Entries_stay_for_a_follower_that_only_answers_heartbeats_during_a_long_install()
    {
        _group.Step(3, Assert.Single(_group.Sent, _group.Drop));
        _group.Drop = m => m.To == Group.Id(3) && m.Type != MessageType.Heartbeat;
        _group.Settle();

        _group.Tick(1, 1000);

        Assert.Single(_group.Sent, m => m.Type == MessageType.Snap);
        Assert.Equal(20UL, Retained);
    }

    [Theory]
    [InlineData(100, 30)]
    [InlineData(1200, Newest)]
    public void After_a_long_transfer_a_follower_may_catch_up_and_stall_again_for_a_while(int ticksLater, ulong retained)
    {
        _group.Tick(1, 50);
        _group.Step(3, Assert.Single(_group.Sent, _group.Drop));
        _group.Tick(1, ticksLater);
        Write(1);
        Assert.Equal(_group[1].LastIndex, _group[3].LastIndex);

        _group.Drop = m => m.To == Group.Id(3) && m.Type != MessageType.Heartbeat;
        Write(30);

        Assert.Equal(retained, Retained);
    }

    private void Write(int entries)
    {
        for (int i = 0; i < entries; i++)
            _group.Propose(1, "x");
    }
}
