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
    [InlineData("2=a", "a later format", true)]
    public void A_peer_is_refused_if_it_contradicts_an_earlier_one(string earlier, string later, bool isAdmitted)
    {
        Start().Learn(earlier);
        Assert.Equal(isAdmitted, Start().Admits(later));
    }

    [Fact]
    public void An_announced_start_is_no_incarnation()
    {
        Starts.Answer(new FirstStartRequest(new MemberId(2), "abandoned"), isEmpty: true, isKnown: false);
        Assert.True(Start().Admits("2=b"));
        Start().Learn("2=b");
        Assert.Equal("1=-,2=b", Start().Header);
    }

    [Fact]
    public void A_removed_member_is_refused_only_for_its_own_claim()
    {
        Start().Learn("5=e");
        Incarnations member = Start(new MemberId(5));

        Assert.False(member.Admits("5=other"));
        Assert.True(member.Admits("2=a,5=other"));
    }

    [Fact]
    public void Nothing_is_learned_from_a_sender_that_was_merely_admitted()
    {
        Assert.True(Start().Admits("2=stranger"));

        Assert.True(Start().Admits("2=a"));
        Assert.Equal("1=-", Start().Header);
    }

    private Incarnations Start(params MemberId[] removed)
    {
        var cluster = new ClusterState(7);
        cluster.Replace([.. Enumerable.Range(1, 3).Select(i => new Member(new MemberId((ulong)i), [], false, "", []))], [.. removed], null, null);
        return new Incarnations(new MemberId(1), Starts, cluster, NullLogger.Instance);
    }
}
