using Etcd.Browser.Keys;
using Etcd.Browser.Stores;
using Etcd.Browser.Values;
using Etcd.Client;
using Etcd.Testing;

namespace Etcd.Browser.Tests.Keys;

/// <summary>
/// Goal: a change that arrives during a read is not lost, whichever of the read's answers is late. Method: what is shown then must be what another read shows.
/// </summary>
public sealed class DelayedResponseTests : IAsyncLifetime
{
    private EtcdTestServer _etcd = null!;
    private EtcdClient _client = null!;
    private EtcdWatcher _watcher = null!;
    private IAsyncEnumerator<EtcdWatchBatch> _changes = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        _client = _etcd.CreateClient();
        _watcher = await _client.Watch.StartAsync(EtcdRange.All, cancellationToken: Cancel);
        _changes = _watcher.GetAsyncEnumerator(Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        await _changes.DisposeAsync();
        await _watcher.DisposeAsync();
        await _client.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Theory]
    [InlineData("read")]
    [InlineData("read again")]
    [InlineData("open a folder")]
    [Trait("Category", "CI")]
    public async Task A_tree_shows_what_is_there(string act)
    {
        int late = 0;
        bool wasLate = true;
        while (wasLate)
        {
            await FillAsync();
            var answers = new DelayedResponseKv(_client.Kv);
            var tree = new KeyTree(answers.Kv, KeyRanges.All);
            if (act != "read")
                await tree.ReloadAsync(Cancel);
            if (act == "read again")
                await tree.ExpandAsync(tree.Rows[0].Node!, Cancel);

            answers.Hold(++late, async () =>
            {
                Change change = await ChangeAsync();
                tree.Apply(change.Revision, change.Events);
            });
            await (act == "open a folder" ? tree.ExpandAsync(tree.Rows[0].Node!, Cancel) : tree.ReloadAsync(Cancel));
            wasLate = answers.Release();

            tree.RemoveDeleted(long.MaxValue);
            string[] shown = [$"{tree.Root.Count} keys", .. TreeText.Of(tree)];
            await tree.ReloadAsync(Cancel);
            Assert.Equal([$"{tree.Root.Count} keys", .. TreeText.Of(tree)], shown);
        }

        Assert.True(late > 2, "Reads have more than one answer.");
    }

    [Fact]
    public async Task A_folder_has_the_right_number_of_keys_and_the_last_changes()
    {
        int late = 0;
        bool wasLate = true;
        while (wasLate)
        {
            await FillAsync();
            var answers = new DelayedResponseKv(_client.Kv);
            var summary = new FolderSummary(answers.Kv, KeyRanges.All, "a/", 0);
            answers.Hold(++late, async () => summary.Apply([await ChangeAsync()]));
            await summary.ReadAsync(Cancel);
            wasLate = answers.Release();

            var again = new FolderSummary(_client.Kv, KeyRanges.All, "a/", 0);
            await again.ReadAsync(Cancel);
            Assert.Equal(again.Count, summary.Count);
            Assert.Equal(again.Last.Select(static i => (i.Key, i.ModRevision)).Order(), summary.Last.Select(static i => (i.Key, i.ModRevision)).Order());
        }

        Assert.True(late > 2, "It reads the number and the last changes.");
    }

    [Fact]
    public async Task A_value_is_the_newest_that_is_known()
    {
        await FillAsync();
        var newest = new NewestItem("a/1");
        EtcdRangeResult old = await _client.Kv.GetRangeAsync(EtcdRange.Single("a/1"), null, Cancel);
        Change change = await ChangeAsync();
        newest.Take([change]);
        newest.Take(old.Header.Revision, old.Items[0]);
        Assert.Equal(change.Revision, newest.Item!.ModRevision);

        Change deleted = await CommitAsync(EtcdOp.Delete("a/1"));
        newest.Take([deleted]);
        newest.Take([change]);
        Assert.Null(newest.Item);
    }

    private Task<Change> FillAsync() => CommitAsync(
        EtcdOp.Delete(EtcdRange.Prefix("a/new")), EtcdOp.Delete("a/deep/2"), EtcdOp.Delete("b/2"),
        EtcdOp.Put("a/1", "old"), EtcdOp.Put("a/2", "old"), EtcdOp.Put("a/deep/1", "old"), EtcdOp.Put("b/1", "old"));

    /// <summary>Changes, creates and deletes keys, of folders that are there and of a new one.</summary>
    private Task<Change> ChangeAsync() => CommitAsync(
        EtcdOp.Put("a/1", "new"), EtcdOp.Delete("a/2"), EtcdOp.Put("a/deep/2", "new"), EtcdOp.Put("a/new", "new"), EtcdOp.Put("a/new/1", "new"), EtcdOp.Put("b/2", "new"));

    private async Task<Change> CommitAsync(params EtcdOp[] operations)
    {
        long revision = (await _client.Kv.CommitAsync(new EtcdTxn().Then(operations), null, Cancel)).Revision;
        do
            Assert.True(await _changes.MoveNextAsync());
        while (_changes.Current.Revision < revision);

        return new(revision, _changes.Current.Events);
    }
}
