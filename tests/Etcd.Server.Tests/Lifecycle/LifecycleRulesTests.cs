using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle;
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
    [InlineData(Refounded, true, "Diverged")]
    [InlineData(Refounded, false, "Diverged")]
    [InlineData(Restored, true, "")]
    [InlineData(Forced, true, "")]
    public void A_sole_voter_gives_way_to_its_grown_cluster_unless_an_operator_has_chosen_its_data(string terms, bool isAuto, string fault) =>
        Assert.Equal(fault, Judge(Flags(isAuto), Report(1, terms, 1), Report(2, Continued, 1, 2, 3)));

    [Fact]
    public void A_sole_voter_gives_way_to_the_cluster_that_was_forced_from_its_later_data() =>
        Assert.Equal("Diverged", Judge(Flags(true), Report(1, RolledBack, 1), Report(2, Forced, 1, 2, 3)));

    [Theory]
    [InlineData(Restored, Forced)]
    [InlineData(Refounded, Continued)]
    public void A_member_that_is_left_over_from_an_earlier_cluster_stops_nobody(string terms, string earlier) => Assert.Empty(
        Judge(Flags(true), Report(1, terms, 1, 2, 3), Report(4, earlier, 4, 5, 6) with { Removed = [1, 2, 3], HasQuorum = false }, address: 3));

    [Fact]
    public void The_grown_cluster_does_not_give_way_too() =>
        Assert.Empty(Judge(Flags(true), Report(1, Continued, 1, 2, 3), Report(2, RolledBack, 2)));

    [Theory]
    [InlineData(2, false, "Removed")]
    [InlineData(3, true, "Removed")]
    [InlineData(3, false, "")]
    [InlineData(9, true, "")]
    public void A_forced_copy_counts_only_at_the_url_of_a_member_or_at_a_listed_one_with_auto_bootstrap(int address, bool isAuto, string fault) =>
        Assert.Equal(fault, Judge(Flags(isAuto), Report(1, Continued, 1, 2), Report(2, Forced, 2) with { Removed = [1] }, address));

    [Fact]
    public void A_member_that_has_only_missed_the_growth_of_its_cluster_resumes() =>
        Assert.Empty(Judge(Flags(true), Report(1, Founded, 1, 2, 3) with { Condition = MemberState.Starting }, Report(4, Continued, 1, 2, 3, 4)));

    [Theory]
    [InlineData("BehindArchive", "RolledBack")]
    [InlineData("Removed", "Removed")]
    public void A_stored_verdict_keeps_its_kind(string fault, string state)
    {
        var verdict = new Verdict(Enum.Parse<HistoryFault>(fault), "a: b", new MemberId(1), 7);

        Assert.Equal((verdict, state), (Verdict.Parse(verdict.Format()), $"{verdict.State}"));
    }

    [Fact]
    public void A_verdict_of_the_previous_release_is_read() =>
        Assert.Equal(new Verdict(HistoryFault.RolledBack, "member 1 has acknowledged entry 9"), Verdict.Parse("RolledBack member 1 has acknowledged entry 9"));

    private static string Url(int id) => $"https://m{id}:2380";

    private static ServerOptions Flags(bool isAuto) => new()
    {
        Name = "m1",
        AutoBootstrap = isAuto,
        InitialAdvertisePeerUrls = [EtcdUrl.Parse(Url(1))],
        InitialCluster = $"m1={Url(1)},m2={Url(2)},m3={Url(3)}",
    };

    private static MemberReport Report(ulong id, string terms, params int[] voters) => new(MemberState.Running)
    {
        Member = id,
        Cluster = 7,
        HasQuorum = true,
        Terms = terms,
        Term = Convert.ToUInt64(terms.Split(',')[^1].Split(':')[0], 16),
        Index = Convert.ToUInt64(terms.Split(':')[^2], 16),
        Members = [.. voters.Select(static v => new ReportedMember((ulong)v, $"m{v}", [Url(v)], IsLearner: false))],
    };

    private static string Judge(ServerOptions flags, MemberReport own, MemberReport peer, int? address = null) =>
        $"{LifecycleRules.Decide(flags, new OpenFacts(own, [new Sighting("peer", [Url(address ?? (int)peer.Member)], peer)])).Fault}";
}
