using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Tests.Lifecycle;

/// <summary>Goal: another history holds up a start, but never stops a member that may serve. Method: the reports that the simulator's operator cannot cause, such as a restore's.</summary>
public sealed class LifecycleRulesTests
{
    private const string Founded = "1:1:1:0,2:2:9:a";
    private const string RolledBack = Founded + ",3:a:c:b";
    private const string Continued = "1:1:1:0,2:2:50:a";
    private const string Restored = "2:2:9:c";
    private const string Refounded = "1:1:1:0,2:2:9:d";
    private const string Forced = Founded + ",f4240:a:c:e";

    [Theory]
    [InlineData(RolledBack)]
    [InlineData(Refounded)]
    [InlineData(Restored)]
    [InlineData(Forced)]
    public void A_sole_voter_waits_beside_a_serving_cluster_of_its_deployment_unless_it_serves_already(string terms)
    {
        MemberReport[] others = [Report(2, Continued, 1, 2, 3), Report(3, Continued, 1, 2, 3)];

        Assert.Equal("Rival", Judge(Report(1, terms, 1), hasServed: false, others));
        Assert.Equal("alert", Judge(Report(1, terms, 1), hasServed: true, others));
    }

    [Theory]
    [InlineData(Continued, false, false, "Rival")]
    [InlineData(Continued, false, true, "alert")]
    [InlineData(Refounded, false, false, "alert")]
    [InlineData(Refounded, true, false, "Rival")]
    [InlineData(Continued, true, true, "alert")]
    public void A_recovered_peer_holds_up_only_a_start_and_only_if_it_serves_or_is_related(string terms, bool serves, bool hasServed, string outcome) =>
        Assert.Equal(outcome, Judge(Report(1, terms, 1, 2, 3), hasServed, Report(3, Forced, 3) with { Removed = [1, 2], HasQuorum = serves }));

    [Theory]
    [InlineData(false, "alert")]
    [InlineData(true, "Rival")]
    public void A_member_joins_its_own_quorum_if_that_serves(bool awaitsArchive, string outcome) => Assert.Equal(outcome, Judge(
        Report(1, Continued, 1, 2, 3), hasServed: false, Report(2, Continued, 1, 2, 3) with { AwaitsArchive = awaitsArchive }, Report(3, Forced, 3) with { Removed = [1, 2] }));

    [Fact]
    public void A_member_that_has_served_waits_once_another_history_has_most_of_its_voters_addresses() =>
        Assert.Equal("Rival", Judge(Report(1, Continued, 1, 2, 3), hasServed: true, Report(2, Refounded, 1, 2, 3), Report(3, Refounded, 1, 2, 3)));

    [Theory]
    [InlineData("1=a:2:80", "Rival")]
    [InlineData("1=a:2:79", "alert")]
    [InlineData("1=b:2:80", "alert")]
    public void A_member_that_has_served_yields_to_a_recovery_only_if_that_was_shown_its_data_as_it_is(string shown, string outcome) => Assert.Equal(
        outcome, Judge(Report(1, Continued, 1, 2, 3) with { Incarnations = "1=a" }, hasServed: true, Report(2, Forced, 2) with { Accepted = [shown] }));

    [Theory]
    [InlineData(3, true, "Rival")]
    [InlineData(3, false, "")]
    [InlineData(9, true, "")]
    public void A_forced_copy_counts_only_at_a_url_of_this_deployment(int runsAt, bool isAuto, string fault)
    {
        ProbeResult forced = At(runsAt, Report(runsAt, Forced, runsAt) with { Removed = [1] });

        Assert.Equal(fault, $"{LifecycleRules.Decide(Flags(isAuto), new OpenedDataFacts(Report(1, Continued, 1, 2, 4), [forced])).Fault}");
    }

    [Theory]
    [InlineData(true, true, "Resume")]
    [InlineData(true, false, "Wait")]
    [InlineData(false, true, "Wait")]
    public void Silence_ends_a_wait_only_if_it_lasts_and_most_of_the_deployment_responds(bool otherResponds, bool isDown, string step)
    {
        ProbeResult[] peers = [At(2, otherResponds ? new MemberReport(MemberState.Diverged) : null), At(3, null)];
        var facts = new WithdrawnFacts(new(HistoryFault.Rival, "") { IsWait = true }, Report(1, Continued, 1, 2, 3), peers) { AreSilentPeersDown = isDown };

        Assert.Equal(step, $"{LifecycleRules.Decide(Flags(true), facts).Step}");
    }

    [Fact]
    public void A_peer_that_is_opening_its_data_ends_no_wait()
    {
        ProbeResult[] peers = [At(2, new MemberReport(MemberState.Starting)), At(3, Report(3, Continued, 1, 2, 3) with { HasQuorum = false })];
        var facts = new WithdrawnFacts(new(HistoryFault.Rival, "") { IsWait = true }, Report(1, Forced, 1), peers) { AreSilentPeersDown = true };

        Assert.Equal(LifecycleStep.Wait, LifecycleRules.Decide(Flags(true), facts).Step);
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

        var facts = new WithdrawnFacts(new(Enum.Parse<HistoryFault>(fault), ""), own, [At(2, serving)]) { IsRetired = isRetired };

        Assert.Equal(step, $"{LifecycleRules.Decide(Flags(true), facts).Step}");
    }

    [Fact]
    public void A_member_that_has_only_missed_the_growth_of_its_cluster_resumes() =>
        Assert.Empty(Judge(Report(1, Founded, 1, 2, 3) with { Condition = MemberState.Starting }, hasServed: false, Report(4, Continued, 1, 2, 3, 4)));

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

    private static ProbeResult At(int address, MemberReport? peer) => new("peer", [Url(address)], peer);

    /// <summary>The outcome for a member that has no leader at the moment.</summary>
    private static string Judge(MemberReport own, bool hasServed, params MemberReport[] peers)
    {
        var facts = new OpenedDataFacts(own, [.. peers.Select(static peer => At((int)peer.Member, peer))]) { HasServed = hasServed };
        LifecycleDecision decision = LifecycleRules.Decide(Flags(true), facts);
        return decision.ConflictingPeers.Count > 0 ? "alert" : $"{decision.Fault}";
    }
}
