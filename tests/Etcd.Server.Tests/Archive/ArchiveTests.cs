using Etcd.Server.Archive.Reading;
using Etcd.Server.Node;
using Etcd.Server.Storage;
using Etcd.Server.Tests.LiveRestore;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Archive;

/// <summary>What an archive gives back, compared with what the members had.</summary>
[Trait("Category", "CI")]
public sealed class ArchiveTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "Random")]
    public Task Each_revision_comes_back_as_it_was_although_leaders_are_killed() => Seeded.EachAsync(3, async seed =>
    {
        await using ArchivedCluster cluster = await ArchivedCluster.StartAsync(3, seed);
        for (int kill = 0; kill < 3; kill++)
        {
            await cluster.WriteAsync(60);
            string leader = (await cluster.Members.WaitForLeaderAsync()).Name;
            await cluster.Members.KillAsync(leader);
            await cluster.Members.WaitForLeaderAsync();
            await cluster.WriteAsync(20);
            await cluster.Members.StartAsync(leader);
        }

        long last = await cluster.WaitForArchiveAsync();
        MvccStore lived = (await cluster.Members.WaitForLeaderAsync()).Member.Store;
        var random = new Random(seed);
        for (int i = 0; i < 20; i++)
        {
            long revision = i == 0 ? last : random.NextInt64(2, last + 1);
            (RestoredPoint point, MvccStore restored) = cluster.Restore(ArchivePoint.AtRevision(revision));
            Assert.Equal(revision, point.Revision);
            Assert.Equal(revision, restored.CurrentRevision);
            Assert.Equal(RestoredStore.KeysAt(lived, revision), RestoredStore.KeysAt(restored, revision));
            lived.HashKv(revision, out HistoryHash expected, out _);
            restored.HashKv(revision, out HistoryHash found, out _);
            Assert.Equal(expected, found);
        }

        Assert.Single(cluster.Reader.List());
    });

    /// <summary>The members get a restored state while its snapshot is made, and may have to be sent it once more.</summary>
    [Fact]
    public async Task A_snapshot_that_is_made_while_it_is_read_is_the_one_that_is_saved()
    {
        await using ArchivedCluster cluster = await ArchivedCluster.StartAsync(1, seed: 1);
        // More than a buffer.
        for (int i = 0; i < 40; i++)
            await (await cluster.Members.WaitForLeaderAsync()).PutAsync($"large{i}", new string('v', 20_000 + i));

        long last = await cluster.WaitForArchiveAsync();
        string file = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        try
        {
            using ArchivedState state = cluster.Reader.Restore(ArchivePoint.AtRevision(last), file, Cancel);
            Assert.Equal(last, state.Point.Revision);
            using Stream snapshot = state.OpenSnapshot();
            await snapshot.ReadExactlyAsync(new byte[300_000], Cancel);
            Assert.Throws<NotSupportedException>(() => snapshot.Position = 1);
            snapshot.Position = 0;
            using var read = new MemoryStream();
            await snapshot.CopyToAsync(read, bufferSize: 5000, Cancel);

            Assert.Equal(snapshot.Length, read.Length);
            Assert.Equal(read.Length, snapshot.Position);
            state.Save();
            Assert.Equal(await File.ReadAllBytesAsync(file, Cancel), read.ToArray());
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>The restored state is not in the log. So the archive begins a new timeline with it, and each revision of both can be restored.</summary>
    [Fact]
    [Trait("Category", "Random")]
    public Task Archive_has_the_states_before_and_after_a_live_restore() => Seeded.EachAsync(2, async seed =>
    {
        await using ArchivedCluster cluster = await ArchivedCluster.StartAsync(3, seed);
        await cluster.WriteAsync(30);
        ServerMember leader = (await cluster.Members.WaitForLeaderAsync()).Member;
        // It may have applied less than the members that have answered.
        await leader.LinearizeAsync(Cancel);
        byte[] snapshot = await SavedSnapshot.OfAsync(leader);
        long saved = leader.Revision;
        IReadOnlyList<string> expected = RestoredStore.KeysAt(leader.Store, saved);
        await cluster.WriteAsync(30);
        PreparedSnapshot prepared = await leader.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);
        await cluster.WriteAsync(10);
        await leader.LinearizeAsync(Cancel);
        IReadOnlyList<string> last = RestoredStore.KeysAt(leader.Store, leader.Revision);
        SwitchedState switched = await leader.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel);

        // Nothing is written afterwards: the new timeline begins with the entry that has restored the state.
        Assert.Equal(switched.Revision, await cluster.WaitForArchiveAsync());
        Assert.Equal(expected, KeysOf(cluster, switched.Revision));
        Assert.Equal(last, KeysOf(cluster, switched.ReplacedRevision));
        Assert.Equal(expected, KeysOf(cluster, saved));

        await cluster.WriteAsync(20);
        string name = (await cluster.Members.WaitForLeaderAsync()).Name;
        await cluster.Members.KillAsync(name);
        await cluster.Members.WaitForLeaderAsync();
        await cluster.WriteAsync(20);
        long end = await cluster.WaitForArchiveAsync();
        MvccStore lived = (await cluster.Members.WaitForLeaderAsync()).Member.Store;
        Assert.Equal(RestoredStore.KeysAt(lived, end), KeysOf(cluster, end));
        Assert.Equal(RestoredStore.KeysAt(lived, switched.Revision + 5), KeysOf(cluster, switched.Revision + 5));
        Assert.Equal(2, cluster.Reader.List().Count);
        Assert.Empty(cluster.Reader.Verify(null, Path.GetTempPath(), static _ => { }, Cancel));
    });

    private static IReadOnlyList<string> KeysOf(ArchivedCluster cluster, long revision)
    {
        (RestoredPoint point, MvccStore restored) = cluster.Restore(ArchivePoint.AtRevision(revision));
        Assert.Equal(revision, point.Revision);
        return RestoredStore.KeysAt(restored, revision);
    }
}
