using Etcd.Server.Archive;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Lifecycle.DisasterRecovery;

/// <summary>Goal: the plan takes the data that has every committed entry, and refuses in doubt. Method: reports of five members.</summary>
public sealed class RecoveryPlanTests
{
    private static readonly ReportedMember[] Five = [.. Enumerable.Range(1, 5).Select(static i => new ReportedMember((ulong)i, $"m{i}", [], IsLearner: false))];

    [Theory]
    [InlineData(2, 50, 2, 60, 2, 40, "m2")]
    [InlineData(3, 50, 2, 60, 2, 40, "m1")]
    [InlineData(2, 50, 2, 60, 2, 60, "m2")]
    [InlineData(2, 50, 2, 60, 2, 61, "archive")]
    // A deposed leader's long log lacks what a later term has committed.
    [InlineData(2, 50, 2, 60, 3, 55, "archive")]
    // Members that were cut off before an earlier recovery have gone on electing.
    [InlineData(9, 50, 9, 60, 3, 1_000_000_055, "archive")]
    public void The_newest_log_wins(ulong term1, ulong index1, ulong term2, ulong index2, ulong archivedTerm, ulong archivedIndex, string source)
    {
        Sighting[] members = [Running(1, term1, index1), Running(2, term2, index2), Empty(3), Silent(4), Silent(5)];

        var plan = RecoveryPlan.Of(members, Archive(archivedTerm, archivedIndex), to: 0, newMember: 9);

        Assert.Equal(source == "archive" ? "m3" : source, plan.First.Name);
        Assert.Equal(source == "archive", plan.Order.Timeline is not null);
        Assert.Equal(Math.Max(index2, archivedIndex), plan.Order.Index);
        Assert.Equal([1ul, 2], plan.Order.Survivors);
    }

    [Fact]
    public void A_member_that_another_knows_to_be_removed_is_no_source()
    {
        Sighting recovered = Running(2, term: 3, index: 1_000_000_050, removed: [1]);

        Assert.Equal("m2", RecoveryPlan.Of([Running(1, term: 9, index: 60), recovered], null, to: 0, newMember: 9).First.Name);
    }

    [Fact]
    public void The_archive_wins_over_a_longer_log_that_it_has_refuted()
    {
        Sighting behind = Running(1, 3, 90);
        behind = behind with { Report = behind.Report! with { Condition = MemberState.RolledBack, IsBehindArchive = true } };

        Assert.NotNull(RecoveryPlan.Of([behind], Archive(2, 60), to: 0, newMember: 9).Order.Timeline);
        Sighting other = Running(2, 3, 62), follower = other with { Report = other.Report! with { Unapplied = 5 } };
        Assert.NotNull(RecoveryPlan.Of([behind, follower], Archive(2, 60), to: 0, newMember: 9).Order.Timeline);
        Assert.Null(RecoveryPlan.Of([behind, other], Archive(2, 60), to: 0, newMember: 9).Order.Timeline);
    }

    [Fact]
    public void Damaged_data_is_no_source()
    {
        Sighting damaged = Running(1, 2, 60);
        damaged = damaged with { Report = damaged.Report! with { Condition = MemberState.Damaged } };

        Assert.Equal("m2", RecoveryPlan.Of([damaged, Running(2, 2, 50)], null, to: 0, newMember: 9).First.Name);
        Refuses("no member has intact data", () => RecoveryPlan.Of([damaged, Empty(2)], null, to: 0, newMember: 9));
    }

    [Fact]
    public void Doubt_is_refused()
    {
        Sighting foreign = Running(2, 2, 50);
        foreign = foreign with { Report = foreign.Report! with { Cluster = 8 } };

        Refuses("a quorum responds: m1, m2, m3", () => RecoveryPlan.RequireLost([Running(1, 2, 5), Running(2, 2, 5), Running(3, 2, 5)], []));
        Refuses("different clusters", () => RecoveryPlan.RequireLost([Running(1, 2, 5), foreign], []));
        Refuses("m2: cannot report", () => RecoveryPlan.RequireLost([Running(1, 2, 5), Silent(2) with { IsUnable = true }], ["m2"]));
        Refuses("no member \"m7\"", () => RecoveryPlan.RequireLost([Running(1, 2, 5), Silent(2)], ["m7"]));
        Refuses("no member responds", () => RecoveryPlan.RequireLost([Silent(1)], ["m1"]));
        Refuses("no response from m3", () => RecoveryPlan.RequireNamed([Running(1, 2, 5), Silent(2), Silent(3)], ["m2"]));
    }

    [Fact]
    public void An_earlier_revision_is_taken_only_if_no_survivor_has_more()
    {
        Sighting survivor = Running(1, 2, 5);
        survivor = survivor with { Report = survivor.Report! with { Revision = 3, Unapplied = 1 } };

        Refuses("may have more than revision 3", () => RecoveryPlan.Of([survivor], Archive(2, 9), to: 3, newMember: 9));
        Assert.Equal(4, RecoveryPlan.Of([survivor], Archive(2, 9), to: 4, newMember: 9).Order.To);
    }

    [Fact]
    public void A_diverged_member_is_never_ranked_against_the_other_history()
    {
        Sighting diverged = Running(1, 2, 60);
        diverged = diverged with { Report = diverged.Report! with { Condition = MemberState.Diverged } };

        Refuses("m1 has a different history", () => RecoveryPlan.Of([diverged, Empty(2)], Archive(3, 50), to: 0, newMember: 9));
        Refuses("m1 has a different history", () => RecoveryPlan.Of([diverged, Running(2, 3, 50)], null, to: 0, newMember: 9));
        Assert.Equal("m1", RecoveryPlan.Of([diverged, Empty(2)], null, to: 0, newMember: 9).First.Name);
    }

    private static void Refuses(string why, Action plan) => Assert.Contains(why, Assert.Throws<RecoveryException>(plan).Message, StringComparison.Ordinal);

    private static Sighting Silent(int id) => new($"m{id}", [], null);

    private static Sighting Empty(int id) => Silent(id) with { Report = new MemberReport(MemberState.Waiting) };

    private static Sighting Running(int id, ulong term, ulong index, ulong[]? removed = null) => Silent(id) with
    {
        Report = new MemberReport(MemberState.Running) { Member = (ulong)id, Cluster = 7, Term = term, Index = index, Members = Five, Removed = removed },
    };

    private static ArchiveEnd Archive(ulong term, ulong index)
    {
        var timeline = new Timeline(new TimelineName(DateTimeOffset.UnixEpoch, 7, new MemberId(1)), [new StateName(new LogIndex(index), 1, 1, new MemberId(1))], []);
        return new ArchiveEnd(new Lineage(timeline.Name, [timeline]), timeline, new Term(term));
    }
}
