using Etcd.Browser.Keys;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Testing;
using Etcd.TestKit;

namespace Etcd.Browser.Tests.Keys;

/// <summary>A tree that follows changes shows what one shows that is read anew.</summary>
public sealed class KeyTreeTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_revealed_key_follows_the_gap_until_the_pages_before_it_are_read()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        foreach (int[] some in Enumerable.Range(0, 150).Chunk(50))
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. some.Select(static i => EtcdOp.Put($"{i:000}/key", ""))]), null, Cancel);

        var tree = new KeyTree(client.Kv, KeyRanges.All);
        await tree.ReloadAsync(Cancel);
        await tree.RevealAsync("130/missing", Cancel);
        await tree.RevealAsync("14", Cancel);
        await tree.RevealAsync("130/key", Cancel);
        await tree.ReloadAsync(Cancel);
        Assert.Equal(["099/ 1", "...", "130/ 1", "  130/key"], TreeText.Of(tree)[99..]);

        await tree.LoadMoreAsync(tree.Root, Cancel);
        Assert.Equal(["129/ 1", "130/ 1", "  130/key", "131/ 1"], TreeText.Of(tree)[129..133]);
        Assert.Equal(151, tree.Rows.Count);
    }

    [Fact]
    [Trait("Category", "Random")]
    public Task Tree_follows_changes() => Seeded.EachAsync(1, async seed =>
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        var random = new Random(seed);
        for (int i = 0; i < 150; i++)
            await client.Kv.PutAsync($"open/{i:000}", "", cancellationToken: Cancel);

        await client.Kv.PutAsync("shut/1", "", cancellationToken: Cancel);
        var tree = new KeyTree(client.Kv, KeyRanges.All);
        await tree.ReloadAsync(Cancel);
        await tree.ExpandAsync(tree.Rows[0].Node!, Cancel);
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.All, cancellationToken: Cancel);
        await using IAsyncEnumerator<EtcdWatchBatch> changes = watcher.GetAsyncEnumerator(Cancel);

        for (int i = 0; i < 300; i++)
        {
            string key = $"{(random.Next(3) == 0 ? "shut" : "open")}/{random.Next(200):000}{(random.Next(4) == 0 ? "/deeper" : "")}";
            long revision = random.Next(3) == 0 && await client.Kv.GetAsync(key, null, Cancel) is not null
                ? (await client.Kv.DeleteAsync(EtcdRange.Single(key), null, Cancel)).Revision
                : (await client.Kv.PutAsync(key, "", cancellationToken: Cancel)).Revision;
            Assert.True(await changes.MoveNextAsync());
            Assert.Equal(revision, changes.Current.Revision);
            tree.Apply(revision, changes.Current.Events);
        }

        tree.RemoveDeleted(long.MaxValue);
        string[] followed = TreeText.Of(tree);
        // Behind the page that was read, changes are not shown. Its last entry is where it ended, however many came and went since.
        await tree.ReloadAsync(Cancel);
        int common = Math.Min(TreeText.Of(tree).Length, followed.Length) - 2; // Without the rows for the next page and for shut/.
        Assert.InRange(common, 60, int.MaxValue);
        Assert.Equal(TreeText.Of(tree)[..common], followed[..common]);
        Assert.Equal(TreeText.Of(tree)[^1], followed[^1]);
    });

    [Fact]
    public async Task Tree_shows_an_earlier_revision_with_the_same_folders_open()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await client.Kv.PutAsync("a/b/1", "", cancellationToken: Cancel);
        long then = (await client.Kv.PutAsync("x", "", cancellationToken: Cancel)).Revision;
        await client.Kv.PutAsync("a/b/2", "", cancellationToken: Cancel);
        await client.Kv.DeleteAsync("x", Cancel);

        var tree = new KeyTree(client.Kv, KeyRanges.All);
        await tree.ReloadAsync(Cancel);
        // The only folder in a folder opens with it.
        await tree.ExpandAsync(tree.Rows[0].Node!, Cancel);
        Assert.Equal(["a/ 2", "  a/b/ 2", "    a/b/1", "    a/b/2"], TreeText.Of(tree));

        await tree.ShowAsync("", then, Cancel);
        Assert.Equal(["a/ 1", "  a/b/ 1", "    a/b/1", "x"], TreeText.Of(tree));
        await tree.ShowAsync("a/b/2", 0, Cancel);
        Assert.Equal(["a/b/2"], TreeText.Of(tree));
    }

    /// <summary>A transaction may write into several ranges, and each is watched for itself.</summary>
    [Fact]
    public async Task Tree_accepts_changes_of_several_ranges_in_any_order()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        var ranges = new KeyRanges([EtcdRange.Prefix("hers/"), EtcdRange.Prefix("ours/")]);
        var tree = new KeyTree(client.Kv, ranges);
        await tree.ReloadAsync(Cancel);
        await using EtcdWatcher hers = await client.Watch.StartAsync(ranges.Ranges[0], cancellationToken: Cancel);
        await using EtcdWatcher ours = await client.Watch.StartAsync(ranges.Ranges[1], cancellationToken: Cancel);

        await client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Put("hers/1", ""), EtcdOp.Put("ours/1", "")), null, Cancel);
        await client.Kv.PutAsync("hers/2", "", cancellationToken: Cancel);
        foreach (EtcdWatchBatch batch in (EtcdWatchBatch[])[.. await hers.Take(2).ToListAsync(Cancel), .. await ours.Take(1).ToListAsync(Cancel)])
            tree.Apply(batch.Revision, batch.Events);

        Assert.Equal(["hers/ 2", "ours/ 1"], TreeText.Of(tree));
    }

    /// <summary>However many keys there are, no answer has more than a page of them.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task Tree_pages_through_a_million_keys()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        await Parallel.ForAsync(0, 10_000, new ParallelOptions { MaxDegreeOfParallelism = 64, CancellationToken = Cancel }, async (i, cancel) =>
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. Enumerable.Range(0, 100).Select(j => EtcdOp.Put($"folder-{i % 200:000}/{i:00000}-{j:00}", "value"))]), null, cancel));

        var kv = new RecordingKv(client.Kv);
        var tree = new KeyTree(kv, KeyRanges.All);
        long start = TimeProvider.System.GetTimestamp();
        await tree.ReloadAsync(Cancel);
        TimeSpan first = TimeProvider.System.GetElapsedTime(start);
        Assert.Equal(FolderReader.PageSize + 1, tree.Rows.Count);
        Assert.Equal("folder-000/ 5000", TreeText.Of(tree)[0]);

        await tree.ExpandAsync(tree.Rows[0].Node!, Cancel);
        Assert.Equal((2 * FolderReader.PageSize) + 2, tree.Rows.Count);
        TestContext.Current.TestOutputHelper!.WriteLine($"{first.TotalMilliseconds:0} ms for the first page, {(TimeProvider.System.GetElapsedTime(start) - first).TotalMilliseconds:0} ms for a folder");
        Assert.All(kv.Answers, static answer => Assert.InRange(answer, 0, FolderReader.PageSize + 1));
        // A request for each folder of the page, and a few more.
        Assert.InRange(kv.Answers.Count, 1, 2 * FolderReader.PageSize);
    }
}
