using Etcd.Browser.Keys;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Testing;
using Etcd.TestKit;

namespace Etcd.Browser.Tests.Keys;

/// <summary>The pages of a folder, put together, are what a model finds that looks at all keys.</summary>
public sealed class FolderReaderTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "Random")]
    public Task Pages_have_each_entry_once_and_in_order() => Seeded.EachAsync(1, async seed =>
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        var random = new Random(seed);
        string[] parts = ["a", "a/", "b/", "/", "c-", "\u00ff", "d"];
        SortedSet<EtcdKey> keys = [.. Enumerable.Range(0, 400).Select(_ => (EtcdKey)string.Concat(Enumerable.Range(0, random.Next(1, 6)).Select(_ => parts[random.Next(parts.Length)])))];
        foreach (EtcdKey[] some in keys.Chunk(100))
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. some.Select(static k => EtcdOp.Put(k, "value"))]), null, Cancel);

        foreach (string folder in new[] { "", "a/", "a/b/", "/", "none/" })
        {
            foreach (int size in new[] { 1, 3, 100 })
            {
                string[] expected = [.. keys.Where(k => k.StartsWith(folder)).Select(k => FolderReader.EntryOf(folder, k).ToString()).Distinct()];
                var kv = new RecordingKv(client.Kv);
                Assert.Equal(expected, await ReadAllAsync(kv, KeyRanges.All, folder, size));
                Assert.All(kv.Answers, answer => Assert.InRange(answer, 0, size + 1));
            }
        }
    });

    /// <summary>A member refuses a request for keys that the user may not read, even if there are none.</summary>
    [Fact]
    public async Task A_user_sees_the_folders_that_he_may_read()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { RootPassword = "secret" }, Cancel);
        await using (EtcdClient root = etcd.CreateClient())
        {
            foreach (string key in new[] { "a/1", "b/1", "b/2/3", "c/1", "d" })
                await root.Kv.PutAsync(key, "", cancellationToken: Cancel);
        }

        await using var client = new EtcdClient(await etcd.AddUserAsync("ann", "hers", EtcdRange.Prefix("b/"), cancellationToken: Cancel));
        var readable = new KeyRanges([EtcdRange.Prefix("b/")]);

        Assert.Equal(["b/"], await ReadAllAsync(client.Kv, readable, "", 10));
        Assert.Equal(["b/1", "b/2/"], await ReadAllAsync(client.Kv, readable, "b/", 10));
        Assert.Empty(await ReadAllAsync(client.Kv, readable, "c/", 10));
    }

    private static async Task<List<string>> ReadAllAsync(IEtcdKv kv, KeyRanges readable, EtcdKey folder, int size)
    {
        var all = new List<string>();
        var range = EtcdRange.Prefix(folder);
        while (true)
        {
            FolderPage page = await new FolderReader(kv, readable).ReadAsync(folder, range, 0, size, Cancel);
            Assert.True(page.Entries.Count <= size);
            all.AddRange(page.Entries.Select(static e => e.Path.ToString()));
            if (page.Next is not { } next)
                return all;

            Assert.Equal(size, page.Entries.Count);
            range = EtcdRange.Between(next, range.End);
        }
    }
}
