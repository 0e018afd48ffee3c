using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests.Lifecycle;

/// <summary>Goal: a peer stops a member only with proof. Method: the reports that the simulator's operator cannot cause, such as a restore's.</summary>
public sealed class LifecycleRulesTests
{
    private const string Founded = "1:1:1:0,2:2:9:a";
    private const string RolledBack = Founded + ",3:a:c:b";
    private const string Continued = "1:1:1:0,2:2:50:a";
    private const string Restored = "2:2:9:c";
    private const string Refounded = "1:1:1:0,2:2:9:d";
    private const string Forced = Founded + ",f4240:a:c:e";

    [Theory]
    [InlineData(RolledBack, true, "Diverged")]
    [InlineData(RolledBack, false, "Diverged")]
    [InlineData(Refounded, true, "")]
    [InlineData(Restored, true, "")]
    [InlineData(Forced, true, "")]
    public void A_sole_voter_that_serves_gives_way_only_to_the_listed_cluster_that_has_grown_from_it(string terms, bool isAuto, string fault) =>
        Assert.Equal(fault, Judge(Flags(isAuto), Report(1, terms, 1), Report(2, Continued, 1, 2, 3), Report(3, Continued, 1, 2, 3)));

    [Theory]
    [InlineData(Refounded, true, false, "Diverged")]
    [InlineData(Refounded, false, true, "")]
    [InlineData("", true, false, "Diverged")]
    public void A_new_sole_voter_starts_no_second_cluster_beside_peers_that_it_does_not_list(string terms, bool isNew, bool alerts, string fault)
    {
        var facts = new OpenedDataFacts(Report(1, terms, 1), [At(2, Report(2, Continued, 1, 2, 3))]) { IsNew = isNew, HasServed = true };

        LifecycleDecision lifecycleDecision = LifecycleRules.Decide(Flags(false) with { InitialCluster = $"m1={Url(1)}" }, facts);

        Assert.Equal((fault, alerts), ($"{lifecycleDecision.Fault}", lifecycleDecision.ConflictingPeers.Count > 0));
    }

    [Fact]
    public void A_sole_voter_gives_way_to_the_cluster_that_was_forced_from_its_later_data() =>
        Assert.Equal("Removed", Judge(Flags(true), Report(1, RolledBack, 1), Report(2, Forced, 1, 2, 3)));

    [Theory]
    [InlineData(Restored, Forced, true)]
    [InlineData(Refounded, Forced, true)]
    [InlineData(Refounded, Forced, false)]
    [InlineData(Refounded, Continued, true)]
    public void A_member_that_is_left_over_from_an_earlier_cluster_stops_nobody_and_is_reported(string terms, string earlier, bool hasQuorum)
    {
        ProbeResult stray = At(3, Report(3, earlier, 3) with { Removed = [1, 2], HasQuorum = hasQuorum, Since = long.MaxValue });

        LifecycleDecision lifecycleDecision = LifecycleRules.Decide(Flags(true), new OpenedDataFacts(Report(1, terms, 1, 2, 3), [stray]));

        Assert.Equal((LifecycleStep.Resume, stray), (lifecycleDecision.Step, Assert.Single(lifecycleDecision.ConflictingPeers)));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData(Restored, "Diverged")]
    public void A_restored_member_waits_for_the_next_restore_unless_it_has_committed_something(string terms, string fault) => Assert.Equal(fault, Judge(
        Flags(true), Report(1, terms, 1, 2, 3), Report(2, Forced, 2, 3) with { Removed = [1] }, Report(3, Forced, 2, 3) with { Removed = [1] }));

    [Theory]
    [InlineData("", "1=a", "1=a", "Removed")]
    [InlineData(Restored, "1=a", "1=a", "Removed")]
    [InlineData(Restored, "1=b", "1=a", "")]
    [InlineData(Restored, "1=-", "1=-", "")]
    public void An_unrelated_member_yields_to_a_recovery_only_if_that_was_shown_its_directory(string terms, string name, string shown, string fault) =>
        Assert.Equal(fault, Judge(
            Flags(true), Report(1, terms, 1, 2, 3) with { Incarnations = name }, Report(2, Forced, 2) with { Accepted = [$"{shown}:2:9"] }));

    [Theory]
    [InlineData(Restored, 10, "")]
    [InlineData(Refounded + ",f4240:a:c:f", 10, "")]
    [InlineData(Restored, 30, "Diverged")]
    [InlineData(Restored, 0, "Diverged")]
    public void A_recovered_member_yields_at_its_start_unless_the_strangers_are_known_to_be_older(string terms, long since, string fault)
    {
        ProbeResult[] strangers = [.. Enumerable.Range(2, 2).Select(id => At(id, Report(id, terms, 1, 2, 3) with { Since = since }))];
        MemberReport own = Report(9, Forced, 9) with { Members = [new(9, "m1", [Url(1)], IsLearner: false)], Removed = [1, 2, 3], Since = 20 };

        Assert.Equal(fault, $"{LifecycleRules.Decide(Flags(true), new OpenedDataFacts(own, strangers)).Fault}");
    }

    [Fact]
    public void The_grown_cluster_does_not_give_way_too() =>
        Assert.Empty(Judge(Flags(true), Report(1, Continued, 1, 2, 3), Report(2, RolledBack, 2)));

    [Theory]
    [InlineData(2, 2, false, "Removed")]
    [InlineData(3, 3, true, "Removed")]
    [InlineData(3, 3, false, "")]
    [InlineData(9, 9, true, "")]
    [InlineData(9, 2, true, "")]
    public void A_forced_copy_counts_only_at_its_own_url_if_that_is_of_this_deployment(int forcedAt, int runsAt, bool isAuto, string fault)
    {
        ProbeResult forced = At(runsAt, Report(forcedAt, Forced, forcedAt) with { Removed = [1] });

        Assert.Equal(fault, $"{LifecycleRules.Decide(Flags(isAuto), new OpenedDataFacts(Report(1, Continued, 1, 2, 4), [forced])).Fault}");
    }

    [Theory]
    [InlineData(99, 0, "Removed")]
    [InlineData(101, 0, "")]
    [InlineData(99, 101, "")]
    public void A_forced_start_is_no_successor_if_the_member_that_it_replaces_has_run_since(long contact, long contactOfPeer, string fault)
    {
        static MemberReport Old(int id, long at) => Report(id, Continued, 1, 2, 3) with { Contacts = new Dictionary<string, long> { [Url(2)] = at } };

        Assert.Equal(fault, Judge(Flags(true), Old(1, contact), Old(3, contactOfPeer), Report(2, Forced, 2) with { Removed = [1, 3], Since = 100 }));
    }

    [Theory]
    [InlineData("RolledBack", Founded, null, false, "Replace")]
    [InlineData("Diverged", Founded, null, false, "Replace")]
    [InlineData("RolledBack", RolledBack, null, false, "Wait")]
    [InlineData("Removed", Founded, true, false, "Replace")]
    [InlineData("Removed", Founded, false, false, "Wait")]
    [InlineData("Removed", Refounded, true, false, "Wait")]
    [InlineData("Removed", "", true, false, "Wait")]
    [InlineData("Removed", Refounded, null, true, "Replace")]
    public void Data_is_replaced_only_if_it_is_redundant_or_was_given_up(string fault, string terms, bool? isRetired, bool isAccepted, string step)
    {
        MemberReport own = Report(1, terms, 1, 2, 3) with { Incarnations = "1=a" };
        MemberReport serving = Report(2, Continued, 2, 3) with { Accepted = [(isAccepted ? own : own with { Incarnations = "1=b" }).DataName()] };

        var facts = new WithdrawnFacts(new(Enum.Parse<HistoryFault>(fault), ""), own, [serving]) { IsRetired = isRetired };

        Assert.Equal(step, $"{LifecycleRules.Decide(Flags(true), facts).Step}");
    }

    [Fact]
    public void A_member_that_has_only_missed_the_growth_of_its_cluster_resumes() =>
        Assert.Empty(Judge(Flags(true), Report(1, Founded, 1, 2, 3) with { Condition = MemberState.Starting }, Report(4, Continued, 1, 2, 3, 4)));

    [Theory]
    [InlineData("BehindArchive", "RolledBack")]
    [InlineData("Removed", "Removed")]
    public void A_stored_verdict_keeps_its_kind(string fault, string state)
    {
        var historyVerdict = new HistoryVerdict(Enum.Parse<HistoryFault>(fault), "a: b", new MemberId(1), 7);

        Assert.Equal((historyVerdict, state), (HistoryVerdict.Parse(historyVerdict.Format()), $"{historyVerdict.State}"));
    }

    [Fact]
    public void A_stored_verdict_without_a_member_is_read() =>
        Assert.Equal(new HistoryVerdict(HistoryFault.RolledBack, "member 1 has acknowledged entry 9"), HistoryVerdict.Parse("RolledBack member 1 has acknowledged entry 9"));

    private static string Url(int id) => $"https://m{id}:2380";

    private static ServerOptions Flags(bool isAuto) => new()
    {
        Name = "m1",
        AutoBootstrap = isAuto,
        InitialAdvertisePeerUrls = [EtcdUrl.Parse(Url(1))],
        InitialCluster = $"m1={Url(1)},m2={Url(2)},m3={Url(3)}",
    };

    private static MemberReport Report(int id, string terms, params int[] voters) => new(MemberState.Running)
    {
        Member = (ulong)id,
        Cluster = 7,
        HasQuorum = true,
        Terms = terms,
        Term = TermsFile.Parse(terms).LastOrDefault().Term.Value,
        Index = TermsFile.Parse(terms).LastOrDefault().Last.Value,
        Members = [.. voters.Select(static v => new ReportedMember((ulong)v, $"m{v}", [Url(v)], IsLearner: false))],
    };

    private static ProbeResult At(int address, MemberReport peer) => new("peer", [Url(address)], peer);

    private static string Judge(ServerOptions flags, MemberReport own, params MemberReport[] peers) =>
        $"{LifecycleRules.Decide(flags, new OpenedDataFacts(own, [.. peers.Select(static peer => At((int)peer.Member, peer))]) { HasServed = true }).Fault}";
}
