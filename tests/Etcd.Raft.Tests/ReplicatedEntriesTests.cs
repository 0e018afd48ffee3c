using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>Applied entries take memory only while some member lacks them.</summary>
public sealed class ReplicatedEntriesTests
{
    private const ulong Writes = 30;
    private const ulong EntriesThatFit = 10;

    private readonly Group _group = new(3, static options => options with { Extensions = true });

    public ReplicatedEntriesTests() => _group.Campaign(1);

    [Fact]
    public void Leader_and_followers_drop_the_entries_that_all_have()
    {
        Write();
        Assert.Equal((EntriesThatFit, EntriesThatFit, EntriesThatFit), (Retained(1), Retained(2), Retained(3)));
    }

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [Trait("Category", "CI")]
    public void A_follower_that_was_away_needs_no_snapshot_whoever_leads_then(ulong leader)
    {
        Write();
        _group.Drop = static m => m.To == Group.Id(3);
        Write();
        Assert.Equal((Writes, Writes), (Retained(1), Retained(2)));
        _group.Step(1, new Message { Type = MessageType.TransferLeader, From = Group.Id(leader) });
        _group.Settle();
        Assert.Equal(RaftRole.Leader, _group[leader].Role);

        _group.Drop = static _ => false;
        _group.Tick(leader, 3);

        Assert.Equal(_group[leader].LastIndex, _group[3].Applied);
        Assert.DoesNotContain(_group.Sent, static m => m.Type == MessageType.Snap);
    }

    private ulong Retained(ulong id) => _group[id].Applied.Value - _group[id].ForgottenIndex.Value;

    private void Write()
    {
        for (ulong i = 0; i < Writes; i++)
            _group.Propose(1, new string('x', 100_000));

        for (ulong id = 1; id <= 3; id++)
            _group.Tick(id);
    }
}
