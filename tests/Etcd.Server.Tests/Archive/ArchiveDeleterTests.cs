using Etcd.Server.Api.Metrics;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Primitives;
using Etcd.Server.Tests.Node;

namespace Etcd.Server.Tests.Archive;

/// <summary>Goal: deletes that are slow or denied neither delay nor interrupt the backup. Method: a stepped cluster, whose requests are recorded.</summary>
public sealed class ArchiveDeleterTests
{
    private const string Piece = ".wal.gz";
    private const string Part = ".db.gz";

    private readonly SharedDisk _archive = new();

    [Fact]
    public void No_chunk_waits_for_more_than_two_deletes_and_all_merged_chunks_are_deleted()
    {
        TestCluster cluster = _archive.Start(pace: new ArchiveOptions { ChunksPerMerge = 10 });
        string requests = "";
        _archive.Writing = name => requests += name.EndsWith(Piece, StringComparison.Ordinal) ? "P" : "";
        _archive.Deleting = name => requests += name.EndsWith(Piece, StringComparison.Ordinal) ? "D" : "";
        long last = 0;
        for (int i = 0; i < 45; i++)
            last = cluster.WriteAndWait();

        Assert.DoesNotContain("DDD", requests, StringComparison.Ordinal);
        // Four joins, the last of which keeps its pieces.
        Assert.Equal(30, requests.Count(static r => r == 'D'));
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));
    }

    [Fact]
    public void The_log_is_copied_while_a_failed_upload_is_deleted()
    {
        TestCluster cluster = _archive.Start();
        using IArchiveTarget target = _archive.Open(new MemberId(9));
        TimelineName timeline = Assert.Single(_archive.Reader().List()).Name;
        FullStateName whole = Timeline.Read(target, timeline).States[0];
        for (int part = 0; part < 10; part++)
            target.Write(FullStateManifest.PartName(timeline, whole with { Second = whole.Second + 1 }, part), default);

        _archive.IsAway = true;
        long last = cluster.WriteAndWait();
        long archivedAtLastDelete = 0;
        _archive.Deleting = name =>
        {
            cluster.Clock.Advance(TimeSpan.FromMilliseconds(100));
            if (name.EndsWith(Part, StringComparison.Ordinal))
                archivedAtLastDelete = _archive.Reader().List()[0].End!.Value.Revision;
        };
        _archive.IsAway = false;
        cluster.Wait(10);

        Assert.Equal(last, archivedAtLastDelete);
        Assert.Empty(_archive.Verify());
    }

    [Fact]
    public void Denied_deletes_are_reported_once_and_resume_when_they_are_allowed()
    {
        int denied = 0;
        _archive.Deleting = _ => throw new IOException($"access denied ({++denied})");
        TestCluster cluster = _archive.Start(pace: TestCluster.QuickPace with { Retention = TimeSpan.FromHours(2) });
        cluster.Wait(60);
        Assert.InRange(denied, 1, 10);
        cluster.Idle(hours: 5);
        long last = cluster.WriteAndWait();

        Assert.Equal((1, 0), (cluster[1].Told("cannot delete from the archive"), cluster[1].Told("the archive cannot be written")));
        Assert.Contains("\netcd_server_archive_delete_failing 1\n", new MetricsPage(cluster[1].Member.Api).Write(), StringComparison.Ordinal);
        Assert.Equal(last, _archive.RevisionAt(ArchivePoint.End));

        int objects = _archive.Objects().Count();
        _archive.Deleting = null;
        cluster.Idle(hours: 2);

        Assert.Equal(1, cluster[1].Told("deletes from the archive work again"));
        Assert.Contains("\netcd_server_archive_delete_failing 0\n", new MetricsPage(cluster[1].Member.Api).Write(), StringComparison.Ordinal);
        Assert.True(_archive.Objects().Count() < objects / 2);
        Assert.Empty(_archive.Verify());
    }
}
