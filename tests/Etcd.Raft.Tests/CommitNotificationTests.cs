using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>An append that only tells of a commit gets no answer, and the leader still learns what its followers have.</summary>
public sealed class CommitNotificationTests
{
    private readonly Group _group = new(3);

    public CommitNotificationTests()
    {
        _group.Campaign(1);
        _group.Sent.Clear();
    }

    [Fact]
    public void Each_follower_answers_an_entry_once()
    {
        _group.Propose(1, "a");

        Assert.Equal([2UL, 3UL], _group.Sent.Where(m => m.Type == MessageType.AppResp).Select(m => m.From.Value));
        Assert.Equal((2UL, 2UL), (_group[2].Applied.Value, _group[3].Applied.Value));
    }

    [Fact]
    public void A_lost_response_is_made_up_for_after_a_heartbeat()
    {
        _group.Drop = static m => m.From.Value == 3;
        _group.Propose(1, "a");
        _group.Drop = static _ => false;
        Assert.Equal([2UL, 2UL, 1UL], Matches());

        _group.Tick(1);

        Assert.Equal([2UL, 2UL, 2UL], Matches());
    }

    private IEnumerable<ulong> Matches()
    {
        List<MemberProgress> progress = [];
        _group[1].CopyProgress(progress);
        return progress.Select(member => member.Match.Value);
    }
}
