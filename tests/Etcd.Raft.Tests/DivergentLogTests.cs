using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Raft.Tests;

/// <summary>Member 1 has entries of the terms 1, 1, 2 and 2, and knows that the first three are committed. Member 2 leads in term 5.</summary>
public sealed class DivergentLogTests
{
    private readonly CommittedTerms _terms = new([]);
    private readonly RaftNode _raft;

    public DivergentLogTests() => _raft = new RaftNode(
        Group.Options(1) with { Terms = _terms },
        new RecoveredLog(
            new HardState(new Term(2), MemberId.None, new LogIndex(3)), null, [.. Group.Entries(1, 1, 1, 2, 2)], default,
            new ConfState([Group.Id(1), Group.Id(2), Group.Id(3)], [])));

    [Theory]
    [InlineData(4, 2, null)]
    [InlineData(4, 0, null)]
    [InlineData(5, 0, "RolledBack")]
    [InlineData(4, 3, "RolledBack")]
    [InlineData(3, 3, "Diverged")]
    public void A_heartbeat_commits_only_what_was_acknowledged(ulong commit, ulong term, string? fault) =>
        Assert.Equal(fault, FaultOf(new Message { Type = MessageType.Heartbeat, Commit = new LogIndex(commit), LogTerm = new Term(term) }));

    [Theory]
    [InlineData(2, 1, 2, null)]
    [InlineData(3, 2, 5, null)]
    [InlineData(4, 3, 5, null)]
    [InlineData(2, 1, 5, "Diverged")]
    [InlineData(3, 4, 5, "Diverged")]
    public void A_leader_replaces_only_uncommitted_entries(ulong previous, ulong previousTerm, ulong nextTerm, string? fault) => Assert.Equal(
        fault,
        FaultOf(new Message
        {
            Type = MessageType.App,
            Index = new LogIndex(previous),
            LogTerm = new Term(previousTerm),
            Entries = Group.Entries(previous + 1, nextTerm).ToArray(),
        }));

    [Theory]
    [InlineData(1, null)]
    [InlineData(2, "Diverged")]
    public void Every_committed_entry_of_an_append_is_compared(ulong secondTerm, string? fault) => Assert.Equal(
        fault,
        FaultOf(new Message
        {
            Type = MessageType.App,
            Index = new LogIndex(1),
            LogTerm = new Term(1),
            Entries = Group.Entries(2, secondTerm, 2).ToArray(),
        }));

    [Theory]
    [InlineData(0, null)]
    [InlineData(1, "Diverged")]
    public void An_uncommitted_entry_from_a_second_leader_of_its_term_is_never_acknowledged(uint difference, string? fault)
    {
        uint own = TermSpan.FingerprintOf(Group.Entries(1, 1, 1, 2, 2).Last());
        _terms.NoteCommitted(Group.Id(2), [new(new Term(2), new LogIndex(3), new LogIndex(9), own ^ difference)]);

        Assert.Equal(fault, FaultOf(new Message { Type = MessageType.App, Index = new LogIndex(4), LogTerm = new Term(2) }));
    }

    [Theory]
    [InlineData(4, 1)]
    [InlineData(5, 11)]
    public void A_member_yields_ten_campaigns_to_a_peer_that_has_committed_more(ulong committedByPeer, int timeouts)
    {
        _terms.NoteCommitted(Group.Id(3), [new(new Term(2), new LogIndex(3), new LogIndex(committedByPeer), 0)]);
        int found = 0;
        for (; _raft.Role == RaftRole.Follower; found++)
            _raft.Step(new Message { Type = MessageType.Hup });

        Assert.Equal(timeouts, found);
    }

    private string? FaultOf(Message message) =>
        (Record.Exception(() => _raft.Step(message with { From = Group.Id(2), To = Group.Id(1), Term = new Term(5) })) is { } e ? (WrongHistoryException)e : null)?.Fault.ToString();
}
