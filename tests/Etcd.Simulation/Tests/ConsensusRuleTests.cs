using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Tests;

/// <summary>
/// Goal: each consensus rule detects its violation. Method: feed only the checker with the actions of three members: permitted ones, then one
/// forbidden one.
/// </summary>
public sealed class ConsensusRuleTests
{
    private const ulong First = 3;
    private readonly ConsensusChecker _checker = new() { FirstEntries = First };

    public ConsensusRuleTests()
    {
        Entry[] first = [.. Enumerable.Range(1, (int)First).Select(static i => At((ulong)i, 1, (byte)i, EntryType.ConfChange))];
        for (ulong member = 1; member <= First; member++)
            _checker.OnBegin(new MemberId(member), State(1, 0, First), first);

        for (ulong i = 1; i <= First; i++)
        {
            _checker.OnApply(new MemberId(1), first[i - 1]);
            _checker.OnConfiguration(i, [.. Enumerable.Range(1, (int)i).Select(static id => new MemberId((ulong)id))]);
        }
    }

    [Fact]
    public void An_entry_of_one_member_is_not_committed()
    {
        Write(1, At(4, 2));
        Breaks("durable on a majority", () => _checker.OnApply(new MemberId(1), At(4, 2)));
    }

    [Fact]
    public void An_entry_on_two_of_three_members_can_be_committed()
    {
        Write(1, At(4, 2));
        Write(2, At(4, 2));
        Assert.True(_checker.OnApply(new MemberId(1), At(4, 2)));
        Assert.False(_checker.OnApply(new MemberId(2), At(4, 2)));
        Breaks("durable before apply", () => _checker.OnApply(new MemberId(3), At(4, 2)));
    }

    [Fact]
    public void Members_apply_the_same_entries()
    {
        Commit(At(4, 2));
        Write(3, At(4, 3));
        Breaks("state machine safety", () => _checker.OnApply(new MemberId(3), At(4, 3)));
    }

    [Fact]
    public void A_log_has_no_holes() => Breaks("log order", () => Write(1, At(5, 2)));

    [Fact]
    public void Terms_never_decrease_in_a_log()
    {
        Write(1, At(4, 3));
        Breaks("log order", () => Write(1, At(5, 2)));
    }

    [Fact]
    public void A_committed_entry_is_never_overwritten()
    {
        Commit(At(4, 2));
        Breaks("committed lost", () => Write(1, At(4, 3)));
    }

    [Fact]
    public void The_persisted_term_never_decreases()
    {
        _checker.OnAppend(new MemberId(1), State(3, 0, First), []);
        Breaks("monotone state", () => _checker.OnAppend(new MemberId(1), State(2, 0, First), []));
    }

    [Fact]
    public void A_vote_does_not_change()
    {
        _checker.OnAppend(new MemberId(1), State(2, 2, First), []);
        Breaks("one vote per term", () => _checker.OnAppend(new MemberId(1), State(2, 3, First), []));
    }

    [Fact]
    public void A_vote_is_durable_before_it_leaves()
    {
        _checker.OnAppend(new MemberId(1), State(2, 2, First), []);
        var vote = new Message { Type = MessageType.VoteResp, From = new MemberId(1), To = new MemberId(2), Term = new Term(2) };
        Breaks("durable before answer", () => _checker.OnSend(new MemberId(1), vote));
        _checker.OnSynced(new MemberId(1));
        _checker.OnSend(new MemberId(1), vote);
    }

    [Fact]
    public void An_entry_is_durable_before_it_is_acknowledged()
    {
        _checker.OnAppend(new MemberId(1), State(2, 0, First), [At(4, 2)]);
        var answer = new Message { Type = MessageType.AppResp, From = new MemberId(1), To = new MemberId(2), Term = new Term(2), Index = new LogIndex(4) };
        Breaks("durable before answer", () => _checker.OnSend(new MemberId(1), answer));
        _checker.OnSynced(new MemberId(1));
        _checker.OnSend(new MemberId(1), answer);
    }

    [Fact]
    public void A_term_has_one_leader()
    {
        Enter(1, 2);
        Enter(2, 2);
        Lead(1, 2);
        Breaks("one leader per term", () => Lead(2, 2));
    }

    [Fact]
    public void A_term_is_durable_before_its_leader_speaks() => Breaks("durable before leading", () => Lead(1, 2));

    [Fact]
    public void A_leader_has_all_committed_entries()
    {
        Commit(At(4, 2));
        Enter(3, 3);
        Lead(3, 3);
        Breaks("leader completeness", () => _checker.OnAppend(new MemberId(3), null, [At(4, 3)]));
    }

    [Fact]
    public void A_leader_need_not_have_what_a_later_one_has_committed()
    {
        Write(1, At(4, 2));
        Write(2, At(4, 2));
        Enter(1, 4);
        Lead(1, 4);
        _checker.OnApply(new MemberId(1), At(4, 2));
        Enter(3, 3);
        Lead(3, 3);
        Write(3, At(4, 3));
    }

    [Fact]
    public void Entries_with_the_same_index_and_term_are_identical()
    {
        Write(1, At(4, 2, 7));
        Breaks("log matching", () => Write(2, At(4, 2, 8)));
    }

    [Fact]
    public void Entries_with_the_same_index_and_term_have_the_same_predecessors()
    {
        Write(1, At(4, 2), At(5, 3));
        Breaks("log matching", () => Write(2, At(4, 3), At(5, 3)));
    }

    [Fact]
    public void Only_the_own_term_is_committed_by_counting()
    {
        Write(1, At(4, 2));
        Enter(1, 3);
        _checker.OnStep(new MemberId(1), RaftRole.Leader, new Term(3), new LogIndex(First));
        Breaks("commit rule", () => _checker.OnStep(new MemberId(1), RaftRole.Leader, new Term(3), new LogIndex(4)));
    }

    [Fact]
    public void A_snapshot_matches_the_committed_log()
    {
        Write(1, At(4, 2));
        Breaks("snapshot", () => _checker.OnSnapshotSaved(new MemberId(1), new LogIndex(4), new Term(2)));
    }

    [Fact]
    public void Synced_writes_survive_a_crash()
    {
        Write(1, At(4, 2));
        Entry[] found = [.. Enumerable.Range(1, (int)First).Select(static i => At((ulong)i, 1, (byte)i, EntryType.ConfChange))];
        Breaks("recovery", () => _checker.OnRecovered(new MemberId(1), State(2, 0, First), default, default, found));
        _checker.OnRecovered(new MemberId(1), State(2, 0, First), default, default, [.. found, At(4, 2)]);
    }

    private static void Breaks(string rule, Action what) => Assert.Equal(rule, Assert.Throws<SimulationFailure>(what).Checker);

    private static Entry At(ulong index, ulong term, byte data = 1, EntryType type = EntryType.Normal) =>
        new(new Term(term), new LogIndex(index), type, new[] { data });

    private static HardState State(ulong term, ulong vote, ulong commit) => new(new Term(term), new MemberId(vote), new LogIndex(commit));

    private void Write(ulong member, params Entry[] entries)
    {
        _checker.OnAppend(new MemberId(member), State(entries[^1].Term.Value, 0, First), entries);
        _checker.OnSynced(new MemberId(member));
    }

    private void Commit(in Entry entry)
    {
        Write(1, entry);
        Write(2, entry);
        _checker.OnApply(new MemberId(1), entry);
    }

    private void Enter(ulong member, ulong term)
    {
        _checker.OnAppend(new MemberId(member), State(term, 0, First), []);
        _checker.OnSynced(new MemberId(member));
    }

    private void Lead(ulong member, ulong term) => _checker.OnSend(
        new MemberId(member), new Message { Type = MessageType.Heartbeat, From = new MemberId(member), To = new MemberId(9), Term = new Term(term) });
}
