using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>Goal: a follower's read needs no heartbeats exactly if that follower and the leader are a majority. Method: heartbeats are lost.</summary>
public sealed class FollowerReadTests
{
    [Theory]
    [InlineData(3, 0, true)]
    [InlineData(3, 1, false)]
    [InlineData(3, 2, false)]
    [InlineData(3, 3, true)]
    [InlineData(4, 0, false)]
    [InlineData(5, 0, false)]
    public void A_read_without_heartbeats_needs_three_voters_and_extensions_on_both_sides(int voters, ulong etcdMember, bool isAnswered)
    {
        Group group = Lead(voters, etcdMember);

        Assert.Equal(isAnswered, IsAnsweredAtOnce(group, 2));
        group.Drop = static _ => false;
        group.Tick(1);
        Assert.Equal(group[1].Committed, Assert.Single(group.Reads).Read.Index);
    }

    [Fact]
    public void The_leaders_own_read_needs_a_heartbeat() => Assert.False(IsAnsweredAtOnce(Lead(3), 1));

    [Fact]
    public void A_learner_does_not_count_and_its_promotion_enlarges_the_majority()
    {
        Group group = Lead(3);
        group.Add(4, ConfState.Empty, static options => options with { Extensions = true });
        group.Change(1, "l4");
        group.Tick(1);

        Assert.False(IsAnsweredAtOnce(group, 4));
        Assert.True(IsAnsweredAtOnce(group, 2));
        group.Change(1, "v4");
        Assert.Equal(4, group[1].Configuration.Voters.Count);
        Assert.False(IsAnsweredAtOnce(group, 2));
    }

    [Fact]
    public void A_deposed_leader_does_not_answer_a_request_of_a_later_term()
    {
        Group group = Lead(3);
        group.Drop = static message => message.To.Value == 1 || message.From.Value == 1;
        group.Campaign(3);
        group.Propose(3, "later");

        group.Step(1, Request with { From = Group.Id(2), LogTerm = group[2].Term });
        group.Settle();

        Assert.Equal(RaftRole.Leader, group[1].Role);
        Assert.DoesNotContain(group.Sent, static message => message.Type == MessageType.ReadIndexResp);
    }

    [Fact]
    public void A_read_waits_for_the_first_commit_of_the_term()
    {
        var group = new Group(3, static options => options with { Extensions = true }) { Drop = static message => message.Type == MessageType.AppResp };
        group.Campaign(1);

        group.Step(2, Request);
        group.Settle();

        Assert.Equal(group[1].Term, Assert.Single(group.Sent, static message => message.Type == MessageType.ReadIndex).LogTerm);
        Assert.Empty(group.Reads);
        group.Drop = static _ => false;
        group.Tick(1);
        Assert.Equal(new LogIndex(1), Assert.Single(group.Reads).Read.Index);
    }

    private static Message Request => new() { Type = MessageType.ReadIndex, Context = new byte[] { 1 } };

    private static Group Lead(int voters, ulong etcdMember = 0)
    {
        var group = new Group(voters, options => options with { Extensions = options.Id.Value != etcdMember });
        group.Campaign(1);
        group.Propose(1, "a");
        return group;
    }

    private static bool IsAnsweredAtOnce(Group group, ulong member)
    {
        group.Drop = static message => message.Type == MessageType.Heartbeat;
        group.Reads.Clear();
        Assert.Equal(StepResult.Accepted, group.Step(member, Request));
        group.Settle();
        return group.Reads.Count > 0;
    }
}
