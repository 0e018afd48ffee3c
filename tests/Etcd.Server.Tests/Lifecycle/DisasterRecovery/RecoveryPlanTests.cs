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
    public void The_newest_log_wins(ulong term1, ulong index1, ulong term2, ulong index2, ulong archivedTerm, ulong archivedIndex, string source)
    {
        ProbeResult[] members = [Running(1, term1, index1), Running(2, term2, index2), Empty(3), Silent(4), Silent(5)];

        RecoveryPlan plan = Plan(members, Archive(archivedTerm, archivedIndex));

        Assert.Equal(source == "archive" ? "m3" : source, plan.First.Name);
        Assert.Equal(source == "archive", plan.Order.Timeline is not null);
        Assert.Equal(Math.Max(index2, archivedIndex), plan.Order.Index);
        Assert.Equal([1ul, 2], plan.Order.Survivors);
    }

    [Fact]
    public void A_member_of_another_history_is_never_ranked_by_its_log_or_by_the_ids_that_it_has_removed()
    {
        ProbeResult stray = Running(2, term: 1_000_001, index: 1_000_000_050, removed: [1]);
        stray = stray with { Report = stray.Report! with { Terms = "f4241:3b9aca01:3b9aca32:b", Revision = 1_000_000_007, LastWrite = 60 } };
        ProbeResult[] members = [Running(1, term: 9, index: 60), stray];

        Refuses("--keep m2: revision 1000000007, last write at 1970-01-01T00:01:00Z by its own clock. May lose the writes that only m1 has", () => Plan(members, null));
        RecoveryPlan plan = Plan(members, null, new() { Keep = "m1" });
        Assert.Equal(("m1", "the writes that only m2 has"), (plan.First.Name, Assert.Single(plan.Losses)));
        Refuses("no member \"m3\"", () => Plan(members, null, new() { Keep = "m3" }));
    }

    [Theory]
    [InlineData("RolledBack")]
    [InlineData("Diverged")]
    [InlineData("Removed")]
    public void Writes_on_both_sides_of_a_fork_are_counted_and_need_a_choice(string state)
    {
        ProbeResult member = Running(1, 3, 320);
        member = member with { Report = member.Report! with { Condition = Enum.Parse<MemberState>(state), Revision = 310, LastChange = 320 } };
        ArchiveEnd archive = Archive(2, 13) with { Forks = new Dictionary<string, ArchiveFork> { ["m1"] = new(Index: 10, Revision: 10) } };

        Refuses("May lose up to 3 revisions that only the archive has", () => Plan([member], archive));
        Refuses("May lose up to 300 revisions that only m1 has", () => Plan([member], archive));
        Assert.Null(Plan([member], archive, new() { Keep = "m1" }).Order.Timeline);
        Assert.Equal(["up to 3 revisions that only the archive has"], Plan([member], archive, new() { WithoutArchive = true }).Losses);
        Assert.Equal(["up to 300 revisions that only m1 has"], Plan([member], archive, new() { KeepsArchive = true }).Losses);
    }

    [Fact]
    public void The_archive_wins_over_a_longer_log_only_if_that_provably_has_no_changes_of_its_own()
    {
        ArchiveEnd archive = Archive(2, 60) with { Forks = new Dictionary<string, ArchiveFork> { ["m1"] = new(Index: 20, Revision: 10) } };

        RecoveryPlan plan = Plan([Behind(revision: 15, lastChange: 20)], archive);

        Assert.NotNull(plan.Order.Timeline);
        Assert.Empty(plan.Losses);
        Refuses("May lose the writes that only m1 has", () => Plan([Behind(revision: 10, lastChange: 21)], archive));
        Refuses("May lose the writes that only m1 has", () => Plan([Behind(revision: 10, lastChange: null)], archive));

        static ProbeResult Behind(long revision, ulong? lastChange) =>
            Silent(1) with { Report = Running(1, 3, 90).Report! with { Revision = revision, LastChange = lastChange } };
    }

    [Fact]
    public void Corrupt_data_is_not_used_as_a_source()
    {
        ProbeResult damaged = Running(1, 2, 60);
        damaged = damaged with { Report = damaged.Report! with { Condition = MemberState.Damaged } };

        Assert.Equal("m2", Plan([damaged, Running(2, 2, 50)], null).First.Name);
        Refuses("no member has intact data", () => Plan([damaged, Empty(2)], null));
    }

    [Fact]
    public void Ambiguous_recovery_is_refused()
    {
        Refuses("a quorum responds: m1, m2, m3", () => RecoveryPlan.RequireLost([Running(1, 2, 5), Running(2, 2, 5), Running(3, 2, 5)], []));
        Refuses("m2: cannot report", () => RecoveryPlan.RequireLost([Running(1, 2, 5), Silent(2) with { IsUnsupported = true }], ["m2"]));
        Refuses("no member \"m7\"", () => RecoveryPlan.RequireLost([Running(1, 2, 5), Silent(2)], ["m7"]));
        Refuses("no member responds", () => RecoveryPlan.RequireLost([Silent(1)], ["m1"]));
        Refuses("no response from m3", () => RecoveryPlan.RequireNamed([Running(1, 2, 5), Silent(2), Silent(3)], ["m2"]));
    }

    [Fact]
    public void An_earlier_revision_is_taken_only_if_no_survivor_has_more()
    {
        ProbeResult survivor = Running(1, 2, 5);
        survivor = survivor with { Report = survivor.Report! with { Revision = 3, Unapplied = 1 } };

        Refuses("may have more than revision 3", () => Plan([survivor], Archive(2, 9), new() { To = 3 }));
        Assert.Equal(4, Plan([survivor], Archive(2, 9), new() { To = 4 }).Order.To);
    }

    private static RecoveryPlan Plan(ProbeResult[] members, ArchiveEnd? archive, RecoverOptions? choice = null) =>
        RecoveryPlan.Of(members, archive, choice ?? new(), newMember: 9);

    private static void Refuses(string why, Action plan) => Assert.Contains(why, Assert.Throws<RecoveryException>(plan).Message, StringComparison.Ordinal);

    private static ProbeResult Silent(int id) => new($"m{id}", [], null);

    private static ProbeResult Empty(int id) => Silent(id) with { Report = new MemberReport(MemberState.Waiting) };

    private static ProbeResult Running(int id, ulong term, ulong index, ulong[]? removed = null) => Silent(id) with
    {
        Report = new MemberReport(MemberState.Running)
        {
            Member = (ulong)id,
            Cluster = 7,
            Term = term,
            Index = index,
            Revision = (long)index,
            Terms = "2:2:4:a",
            Members = Five,
            Removed = removed,
        },
    };

    private static ArchiveEnd Archive(ulong term, ulong index)
    {
        var timeline = new Timeline(
            new TimelineName(DateTimeOffset.UnixEpoch, 7, new MemberId(1)), [new FullStateName(new LogIndex(index), (long)index, 1, new MemberId(1))], []);
        return new ArchiveEnd(timeline, new Term(term)) { All = [new Lineage(timeline.Name, [timeline])] };
    }
}
