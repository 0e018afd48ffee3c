using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Watches;

/// <summary>
/// Goal: a client that comes back to another cluster does not go on at revisions of the old one. Method: a member of another cluster, which is
/// further on than the first one was, takes its place at the same address, with its data; nothing but the cluster's id tells them apart.
/// </summary>
public sealed class ClusterChangeTests : ClientSuite, IAsyncLifetime
{
    private InProcessMember? _first;
    private FaultProxy? _address;

    protected override string Url => _address!.Url;

    public async ValueTask InitializeAsync()
    {
        _first = Keep(await InProcessMember.StartAsync());
        _address = Keep(FaultProxy.Start(_first.Url));
    }

    [Fact]
    public async Task A_watch_ends_with_an_exception_that_names_both_clusters()
    {
        EtcdClient client = NewClient();
        ulong before = (await client.Kv.PutAsync("k", "old", cancellationToken: Token)).Header.ClusterId;
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.All, cancellationToken: Token);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
        await client.Kv.PutAsync("k", "old again", cancellationToken: Token);
        Assert.Equal("old again", (await NextAsync(batches)).Events[0].Value.ToString());

        ulong after = await ReplaceAsync();
        EtcdClusterChangedException changed = await Assert.ThrowsAsync<EtcdClusterChangedException>(() => NextAsync(batches));

        Assert.NotEqual(before, after);
        Assert.Equal((before, after), (changed.ExpectedClusterId, changed.ClusterId));
    }

    /// <summary>A watch at its next revision would be silent until the new data have as many; the ids are the same.</summary>
    [Fact]
    public async Task A_recreated_cluster_is_detected_by_its_lower_revision()
    {
        EtcdClient client = NewClient();
        for (int i = 0; i < 20; i++)
            await client.Kv.PutAsync("gone", "old", cancellationToken: Token);

        await using EtcdCache cache = await EtcdCache.StartAsync(client, EtcdRange.All, Token);
        await using EtcdWatcher silent = await client.Watch.StartAsync(EtcdRange.Single("other"), cancellationToken: Token);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = silent.GetAsyncEnumerator(Token);

        ulong cluster = await ReplaceAsync(token: null, puts: 1);
        EtcdClusterChangedException changed = await Assert.ThrowsAsync<EtcdClusterChangedException>(() => NextAsync(batches));

        Assert.Equal((cluster, cluster), (changed.ExpectedClusterId, changed.ClusterId));
        Assert.Contains("went back from revision 21 to ", changed.Message, StringComparison.Ordinal);
        await UntilAsync(() => cache.Get("k")?.Value == "new");
        Assert.Null(cache.Get("gone"));
        EtcdPutResult put = await client.Kv.PutAsync("k", "newer", cancellationToken: Token);
        Assert.Equal("newer", (await cache.GetAtLeastAsync(put.Revision, Token)).Get("k")!.Value.ToString());
    }

    [Theory]
    [InlineData(null)]
    [InlineData("another")]
    public async Task Queue_and_barrier_waiters_follow_a_replacement_of_the_data(string? token)
    {
        EtcdClient client = NewClient();
        for (int i = 0; i < 20; i++)
            await client.Kv.PutAsync("gone", "old", cancellationToken: Token);

        await new EtcdBarrier(client, "barrier").HoldAsync(cancellationToken: Token);
        Task passing = new EtcdBarrier(client, "barrier").WaitAsync(Token).AsTask();
        Task<EtcdKeyValue> taking = new EtcdQueue(client, "queue").DequeueAsync(Token).AsTask();
        using var http = new HttpClient();
        await UntilAsync(async () => (await http.GetStringAsync(new Uri(Url + "/metrics"), Token))
            .Contains("\netcd_debugging_mvcc_watcher_total 2\n", StringComparison.Ordinal));
        await ReplaceAsync(token, puts: 1);
        await new EtcdQueue(client, "queue").EnqueueAsync("new", Token);

        Assert.Equal("new", (await taking.WaitAsync(Patience, Token)).Value.ToString());
        await passing.WaitAsync(Patience, Token);
    }

    /// <summary>They look at the old data, and their watches begin at the new, one after the other on a stream that stays.</summary>
    [Fact]
    public async Task A_waiter_notices_data_that_was_replaced_between_its_read_and_its_watch()
    {
        EtcdClient client = NewClient();
        for (int i = 0; i < 20; i++)
            await client.Kv.PutAsync("gone", "old", cancellationToken: Token);

        await new EtcdBarrier(client, "barrier").HoldAsync(cancellationToken: Token);
        using var mayGoOn = new SemaphoreSlim(0);
        int looks = 0;
        IEtcdClient slow = KvInterceptor.Create(client, (name, _, go) =>
            name == nameof(IEtcdKv.GetRangeAsync) ? InterceptingProxy.Answer(LookAsync((ValueTask<EtcdRangeResult>)go()!)) : go());
        Task passing = new EtcdBarrier(slow, "barrier").WaitAsync(Token).AsTask();
        Task<EtcdKeyValue> taking = new EtcdQueue(slow, "queue").DequeueAsync(Token).AsTask();
        await UntilAsync(() => Volatile.Read(ref looks) == 2);
        await ReplaceAsync(token: null, puts: 1);
        await new EtcdQueue(client, "queue").EnqueueAsync("new", Token);
        await using EtcdWatcher other = await client.Watch.StartAsync(EtcdRange.Single("other"), cancellationToken: Token);

        mayGoOn.Release();
        await Task.WhenAny(passing, taking).WaitAsync(Patience, Token);
        mayGoOn.Release();

        Assert.Equal("new", (await taking.WaitAsync(Patience, Token)).Value.ToString());
        await passing.WaitAsync(Patience, Token);

        async ValueTask<EtcdRangeResult> LookAsync(ValueTask<EtcdRangeResult> look)
        {
            EtcdRangeResult result = await look;
            if (Interlocked.Increment(ref looks) <= 2)
                await mayGoOn.WaitAsync(Token);

            return result;
        }
    }

    [Fact]
    public async Task A_watch_relists_after_a_cluster_change_if_configured()
    {
        EtcdClient client = NewClient();
        await client.Kv.PutAsync("gone", "old", cancellationToken: Token);
        var options = new EtcdWatchOptions { OnCompaction = EtcdCompactionPolicy.ListAgain };
        await using IAsyncEnumerator<EtcdWatchBatch> batches =
            client.Watch.GetThenWatchAsync(EtcdRange.All, options, Token).GetAsyncEnumerator(Token);
        Assert.True((await NextAsync(batches)).EndsSnapshot);

        await ReplaceAsync();
        EtcdWatchBatch again = await NextAsync(batches);

        Assert.Equal((EtcdWatchBatchKind.Snapshot, true), (again.Kind, again.StartsSnapshot));
        Assert.DoesNotContain(again.Events, change => change.Key == "gone");
        Assert.Contains(again.Events, change => change.Key == "k" && change.Value == "new");
        await client.Kv.PutAsync("k", "newer", cancellationToken: Token);
        Assert.Equal("newer", (await NextAsync(batches)).Events[0].Value.ToString());
    }

    [Fact]
    public async Task A_watch_does_not_begin_at_another_cluster_than_its_revision_is_of()
    {
        EtcdClient client = NewClient();
        EtcdPutResult put = await client.Kv.PutAsync("k", "old", cancellationToken: Token);
        var right = new EtcdWatchOptions { ClusterId = put.Header.ClusterId, StartRevision = put.Revision };
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.All, right, Token);

        await Assert.ThrowsAsync<EtcdClusterChangedException>(async () => await client.Watch.StartAsync(
            EtcdRange.All, right with { ClusterId = put.Header.ClusterId + 1 }, Token));
    }

    [Fact]
    public async Task A_cache_reloads_from_the_new_cluster_and_notifies_its_watchers()
    {
        EtcdClient client = NewClient();
        await client.Kv.PutAsync("gone", "old", cancellationToken: Token);
        await using EtcdCache cache = await EtcdCache.StartAsync(client, EtcdRange.All, Token);
        await using IAsyncEnumerator<EtcdWatchBatch> strict = cache.WatchAsync(EtcdRange.All, null, Token).GetAsyncEnumerator(Token);
        await using IAsyncEnumerator<EtcdWatchBatch> lenient = cache.WatchAsync(
            EtcdRange.All, new EtcdCacheWatchOptions { OnCompaction = EtcdCompactionPolicy.ListAgain }, Token).GetAsyncEnumerator(Token);
        Task<bool> strictNext = strict.MoveNextAsync().AsTask();
        Task<bool> lenientNext = lenient.MoveNextAsync().AsTask();

        await ReplaceAsync();

        await UntilAsync(() => cache.Get("k")?.Value == "new");
        Assert.Null(cache.Get("gone"));
        await Assert.ThrowsAsync<EtcdCompactedException>(() => strictNext.WaitAsync(Patience, Token));
        Assert.True(await lenientNext.WaitAsync(Patience, Token));
        Assert.True(lenient.Current.StartsSnapshot);
    }

    [Fact]
    public async Task A_listing_is_not_made_of_two_clusters()
    {
        EtcdClient client = NewClient();
        for (int i = 0; i < 10; i++)
            await client.Kv.PutAsync($"k{i}", "old", cancellationToken: Token);

        // Filters keep it from being streamed.
        var options = new EtcdListOptions { PageSize = 1, MinCreateRevision = 1 };
        await using IAsyncEnumerator<EtcdPage> pages = client.Kv.ListPagesAsync(EtcdRange.All, options, Token).GetAsyncEnumerator(Token);
        Assert.True(await pages.MoveNextAsync());
        await ReplaceAsync();

        await Assert.ThrowsAsync<EtcdClusterChangedException>(async () => await pages.MoveNextAsync());
    }

    /// <returns>The id of the new cluster.</returns>
    private async Task<ulong> ReplaceAsync(string? token = "another", int puts = 100)
    {
        await _first!.StopAsync();
        InProcessMember next = Keep(await InProcessMember.StartAsync(
            configure: options => token is null ? options : options with { InitialClusterToken = token }));
        EtcdClient client = NewClient(next.Url);
        EtcdHeader header = default;
        for (int i = 0; i < puts; i++)
            header = (await client.Kv.PutAsync("k", "new", cancellationToken: Token)).Header;

        // Now only: who meets it meets all of its data.
        _address!.Redirect(next.Url);
        _address.Reset();
        return header.ClusterId;
    }
}
