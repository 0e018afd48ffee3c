using Etcd.Server.Archive.Reading;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive;

/// <summary>A lineage may begin at a leader's first entry, which proves nothing to the next leader. The cluster must still have one history.</summary>
public sealed class IdleClusterArchiveTests
{
    private readonly SharedDisk _archive = new();
    private readonly TestCluster _cluster;
    private readonly TestMember _first;

    public IdleClusterArchiveTests()
    {
        _archive.IsAway = true;
        _cluster = _archive.Start(3);
        _cluster.Write();
        _first = _cluster.Running.First(member => member != _cluster.Elect());
        ChangeLeader(_first);
        _cluster.Wait(1);
        _archive.IsAway = false;
    }

    public enum Ending
    {
        Stop,
        Crash,
        Reconnect,
    }

    public static TheoryData<int> Delays => [.. Enumerable.Range(0, 25)];

    [Theory]
    [MemberData(nameof(Delays))]
    public void Leader_changes_before_the_first_write_leave_one_history(int ticks)
    {
        WaitForTimeline();
        _cluster.Tick(ticks);
        ChangeLeader(_cluster.Running.First(member => member != _first));

        AssertOneHistory();
    }

    [Fact]
    public void A_leader_that_stops_before_it_has_begun_a_timeline_leaves_one_history()
    {
        Assert.Empty(_archive.Reader().AllLineages());
        _first.Stop();

        AssertOneHistory();
        Assert.Empty(_archive.Verify());
    }

    [Theory]
    [InlineData(Ending.Stop, 0)]
    [InlineData(Ending.Stop, 100)]
    [InlineData(Ending.Crash, 0)]
    [InlineData(Ending.Crash, 100)]
    [InlineData(Ending.Reconnect, 0)]
    [InlineData(Ending.Reconnect, 100)]
    public void A_leader_that_is_cut_off_as_it_begins_a_timeline_leaves_one_history(Ending ending, int ticks)
    {
        _archive.Writing = _ => _cluster.Isolate(_first);
        WaitForTimeline();
        _archive.Writing = null;
        _cluster.Tick(ticks);
        if (ending == Ending.Stop)
            _first.Stop();
        else if (ending == Ending.Crash)
            _first.Crash();

        _cluster.Heal();

        AssertOneHistory();
    }

    private void WaitForTimeline()
    {
        for (int waited = 0; _archive.Reader().AllLineages().Count == 0; waited++)
        {
            Assert.True(waited < 600, "no timeline begins");
            _cluster.Tick();
        }
    }

    private void AssertOneHistory()
    {
        _cluster.Elect();
        _cluster.Wait(3);
        if (!_first.IsUp)
        {
            _first.Boot();
            _cluster.Wait(3);
        }

        ChangeLeader(_first);
        _cluster.Wait(3);
        long last = _cluster.WriteAndWait();

        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
        Assert.Null(_first.Member.Api.Metrics.ArchiveConflict());
    }

    private void ChangeLeader(TestMember next)
    {
        _ = _cluster.Elect().Node.TransferLeadershipAsync(next.Id, TimeSpan.FromSeconds(7));
        _cluster.Run();
        Assert.Same(next, _cluster.Elect());
    }
}
