using Etcd.Server.Archive.Reading;
using Etcd.Server.Tests.Node;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>Goal: a serving cluster is never stopped by its archive, and alerts while that has another history. Method: stepped members with old volumes.</summary>
public sealed class ArchiveConflictTests
{
    private readonly SharedDisk _archive = new();

    [Fact]
    public void An_old_volume_that_has_served_keeps_serving_and_alerts_and_both_histories_stay_restorable()
    {
        TestCluster cluster = RollBackWhileArchiveIsAway();
        cluster.Wait(2);
        for (int i = 0; i < 40; i++)
            cluster.Write();

        _archive.IsAway = false;
        cluster.Wait(40);

        Assert.Equal(42, cluster.Write());
        Assert.NotNull(cluster[1].Member.Api.Metrics.ArchiveConflict());
        Assert.Equal(2, _archive.Reader().List().Count);
        Assert.Empty(_archive.Verify());
        Assert.Contains("several histories", _archive.Refusal(ArchivePoint.End), StringComparison.Ordinal);
    }

    [Fact]
    public void The_latest_choice_of_a_history_holds_until_the_other_goes_on()
    {
        TestCluster cluster = RollBackWhileArchiveIsAway();
        cluster.Wait(2);
        cluster.Write();
        long revision = cluster.Write();
        _archive.IsAway = false;
        cluster.Wait(40);
        string[] timelines = [.. _archive.Reader().List().Select(static t => t.Name.ToString())];
        (string serving, string old) = (timelines[0], timelines[1]);

        foreach (string kept in (string[])[serving, old, serving, old])
        {
            _archive.Reader().Keep(kept);
            cluster.Wait(20);
            Assert.Equal(kept == old ? 2 : revision, _archive.RevisionAt(ArchivePoint.End));
            Assert.Equal(kept == old, cluster[1].Member.Api.Metrics.ArchiveConflict() is not null);
        }

        cluster.WriteAndWait();
        Assert.Contains("several histories", _archive.Refusal(ArchivePoint.End), StringComparison.Ordinal);
    }

    [Fact]
    public void A_time_that_only_a_history_has_which_was_given_up_is_not_restored_unasked()
    {
        long last = _archive.Start().WriteAndWait();
        string kept = _archive.Reader().List()[0].Name.ToString();
        TestCluster drill = _archive.Start();
        _archive.Reader().Keep(kept);
        drill.Wait(5);
        ArchivePoint later = _archive.Now;
        drill.Wait(2);

        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
        Assert.Contains("in its current history", _archive.Refusal(later), StringComparison.Ordinal);
    }

    [Fact]
    public void Two_histories_in_one_timeline_are_not_mixed_even_if_no_leader_has_noticed_them()
    {
        TestCluster original = _archive.Start();
        long shared = original.WriteAndWait();
        var copy = new TestCluster(1, _archive.Open, _archive.Clock);
        copy[1].Crash();
        copy[1].Disk = original[1].Disk.Image(CrashKind.EverythingUnsynced);
        copy[1].Boot();
        copy.WriteAndWait("copy");
        original.WriteAndWait("original");

        Assert.DoesNotContain(_archive.Objects(), static name => name.Contains("/conflict-", StringComparison.Ordinal));
        Assert.Matches($"two clusters wrote.*--to {shared}$", _archive.Refusal(ArchivePoint.End));
    }

    private TestCluster RollBackWhileArchiveIsAway()
    {
        TestCluster cluster = _archive.Start();
        cluster[1].Stop();
        SimDisk old = cluster[1].Disk.Image(CrashKind.NothingUnsynced);

        // Both histories continue with the same term, at the same index.
        cluster[1].Boot();
        cluster.WriteAndWait("later");
        cluster[1].Stop();
        (cluster[1].Disk, _archive.IsAway) = (old, true);
        cluster[1].Boot();
        return cluster;
    }
}
