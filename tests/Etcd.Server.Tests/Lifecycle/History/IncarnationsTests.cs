using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Lifecycle.History;

/// <summary>Goal: exactly the peers with another history are refused. Method: member 1 of three gets headers, with restarts in between.</summary>
public sealed class IncarnationsTests
{
    private readonly SimDisk _disk = new();
    private bool _isStopped;

    private StartRecords Starts => new(_disk, "/member", syncs: true);

    [Theory]
    [InlineData("2=a", "2=a,3=b", true)]
    [InlineData("2=a", "2=b", false)]
    [InlineData("3=c,2=a", "2=b", false)] // Known only through a third member.
    [InlineData("2=a", "4=d,2=b", false)] // A member that joined the other cluster.
    [InlineData("2=-", "2=b", false)] // Upgraded, then wiped.
    [InlineData("2=a", "2=-", true)] // Migrated to etcd and back.
    [InlineData("2=-", "3=c,2=a", true)]
    [InlineData("2=a", "2=a,1=x", true)]
    [InlineData("4=d,2=b", "2=a", true)] // A stranger is not believed.
    [InlineData("5=e,2=b", "2=a", false)] // A member that the log does not have yet is.
    [InlineData("2=a", "a later format", true)]
    public void A_peer_is_refused_if_it_contradicts_an_earlier_one(string earlier, string later, bool isAdmitted)
    {
        Assert.True(Start().Admits(earlier));
        Assert.Equal(isAdmitted, Start().Admits(later));
    }

    [Fact]
    public void An_announced_start_is_no_incarnation()
    {
        Starts.Answer(new FirstStartQuestion(new MemberId(2), "abandoned"), isEmpty: true, isKnown: false);
        Assert.True(Start().Admits("2=b"));
        Assert.Equal("1=-,2=b", Start().Header);
    }

    [Fact]
    public void A_removed_member_is_refused_only_for_its_own_claim_and_is_not_believed()
    {
        Start().Admits("5=e");
        Incarnations member = Start(new MemberId(5));
        Assert.False(member.Admits("5=other"));
        member.Admits("5=e,2=b");
        Assert.True(member.Admits("2=a,5=other"));
    }

    [Fact]
    public void A_member_stops_only_if_no_quorum_is_left_and_learns_nothing_from_refused_peers()
    {
        Incarnations member = Start();
        member.Admits("2=a");
        member.Admits("2=b,3=c");
        Assert.False(_isStopped);
        member.Admits("3=c,2=b");
        Assert.True(_isStopped);
        Assert.Equal("1=-,2=a", Start().Header);
    }

    private Incarnations Start(params MemberId[] removed)
    {
        var cluster = new ClusterState(7);
        cluster.Replace([.. Enumerable.Range(1, 3).Select(i => new Member(new MemberId((ulong)i), [], false, "", []))], [.. removed], null, null);
        return new Incarnations(new MemberId(1), Starts, cluster, [new MemberId(5)], facts => _isStopped = LifecycleRules.Decide(new(), facts).Step == NextStep.Withdraw, NullLogger.Instance);
    }
}
