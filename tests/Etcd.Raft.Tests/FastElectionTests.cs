using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>Goal: a leader that refuses a majority is replaced without a tick, and no other leader is. Member 1 leads at first.</summary>
public sealed class FastElectionTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(7)]
    public void Followers_that_are_refused_together_do_not_split_the_vote(int voters)
    {
        Group group = Start(voters);
        group.Drop = TouchesLeader;
        Refuse(group, [.. Enumerable.Range(2, voters - 1).Select(static id => (ulong)id)]);
        AssertLeads(group, 2, term: 2);
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(3, 2)]
    public void The_longest_log_wins_whoever_is_refused_first(ulong first, ulong second)
    {
        Group group = Start(3);
        group.Drop = static m => m.To.Value == 2;
        group.Propose(1, "only on 3");
        group.Drop = TouchesLeader;
        Refuse(group, first);
        Refuse(group, second);
        AssertLeads(group, 3, term: 2);
    }

    [Fact]
    public void A_lost_pre_vote_is_repeated_at_the_next_tick()
    {
        Group group = Start(3);
        group.Drop = static _ => true;
        Refuse(group, 2, 3);
        group.Drop = TouchesLeader;
        group.Tick(3);
        AssertLeads(group, 2, term: 2);
    }

    [Fact]
    public void A_split_vote_is_repeated_at_once()
    {
        Group group = Start(5);
        group.Drop = static _ => true;
        Refuse(group, 4, 5);
        group.Drop = static m => TouchesLeader(m) || m.Type == MessageType.Vote || (m.From.Value, m.To.Value) is (2, 3) or (3, 2);
        Refuse(group, 2, 3);
        group.Drop = TouchesLeader;

        // 4 hears 2 first, and 5 hears 3.
        List<Message> votes = group.Sent.FindAll(static m => m.Type == MessageType.Vote && !TouchesLeader(m));
        foreach (Message vote in votes.OrderBy(static m => m.To.Value != m.From.Value + 2))
            group.Step(vote.To.Value, vote);

        group.Settle();
        AssertLeads(group, 2, term: 3);
    }

    [Fact]
    public void A_refused_minority_deposes_nobody_and_follows_again()
    {
        Group group = Start(5);
        Refuse(group, 2, 3);
        Assert.True(group[2].Leader.IsNone);
        group.Tick(1);
        AssertLeads(group, 1, term: 1);
    }

    [Theory]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    public void A_fast_election_needs_extensions_pre_vote_and_check_quorum(bool extensions, bool preVote, bool checkQuorum)
    {
        var group = new Group(3, o => o with { Extensions = extensions || o.Id.Value != 1, PreVote = preVote, CheckQuorum = checkQuorum });
        group.Campaign(1);
        Refuse(group, 2, 3);
        AssertLeads(group, 1, term: 1);
    }

    [Fact]
    public void A_refusal_by_a_follower_is_ignored() => Assert.Equal(StepResult.Ignored, Start(3).Step(2, RefusalBy(3)));

    private static Group Start(int voters)
    {
        var group = new Group(voters, static o => o with { Extensions = true, PreVote = true, CheckQuorum = true });
        group.Campaign(1);
        return group;
    }

    private static bool TouchesLeader(Message message) => message.From.Value == 1 || message.To.Value == 1;

    private static Message RefusalBy(ulong id) => new() { Type = MessageType.Unreachable, From = Group.Id(id), Reject = true };

    private static void Refuse(Group group, params ulong[] followers)
    {
        foreach (ulong follower in followers)
            group.Step(follower, RefusalBy(1));

        group.Settle();
    }

    private static void AssertLeads(Group group, ulong leader, ulong term) =>
        Assert.All([group[2], group[3]], member => Assert.Equal((Group.Id(leader), new Term(term)), (member.Leader, member.Term)));
}
