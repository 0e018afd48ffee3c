using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Client;

/// <summary>
/// Goal: watches work through etcd's grpc-proxy. It chooses the ids of watches, answers them in any order and says nothing about its cluster.
/// </summary>
[Needs("etcd")]
public sealed class GrpcProxyTests(RealProxy proxy) : ClientSuite, IClassFixture<RealProxy>
{
    protected override string Url => proxy.Address;

    [Fact]
    public async Task Many_watches_start_read_and_end_on_their_own()
    {
        const int Watches = 60;
        EtcdClient client = NewClient();
        EtcdWatcher[] watchers = await Task.WhenAll(Enumerable.Range(0, Watches).Select(
            i => client.Watch.StartAsync(EtcdRange.Single($"{Prefix}{i % 6}"), cancellationToken: Token).AsTask()));
        foreach (EtcdWatcher ended in watchers.Where((_, i) => i % 2 == 1))
            await ended.DisposeAsync();

        var revisions = new List<long>();
        for (int i = 0; i < 6; i++)
            revisions.Add((await client.Kv.PutAsync($"{Prefix}{i}", "v", cancellationToken: Token)).Revision);

        for (int i = 0; i < Watches; i++)
        {
            await using IAsyncEnumerator<EtcdWatchBatch> batches = watchers[i].GetAsyncEnumerator(Token);
            if (i % 2 == 0)
                Assert.Equal(revisions[i % 6], (await NextAsync(batches)).Revision);
            else
                Assert.False(await batches.MoveNextAsync());
        }
    }

    [Fact]
    public async Task A_watch_that_ends_before_it_is_accepted_disturbs_no_other()
    {
        EtcdClient client = NewClient();
        await using EtcdWatcher first = await client.Watch.StartAsync(EtcdRange.Single(Prefix + "first"), cancellationToken: Token);
        using var cancelled = new CancellationTokenSource();
        Task<EtcdWatcher>[] given = [.. Enumerable.Range(0, 5).Select(i => client.Watch.StartAsync(EtcdRange.Single($"{Prefix}{i}"), null, cancelled.Token).AsTask())];
        ValueTask<EtcdWatcher> last = client.Watch.StartAsync(EtcdRange.Single(Prefix + "last"), cancellationToken: Token);
        await cancelled.CancelAsync();
        foreach (Task<EtcdWatcher> each in given)
            await Record.ExceptionAsync(() => each);

        await using EtcdWatcher watcher = await last;
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
        for (int i = 0; i < 5; i++)
            await client.Kv.PutAsync($"{Prefix}{i}", "v", cancellationToken: Token);
        EtcdPutResult put = await client.Kv.PutAsync(Prefix + "last", "v", cancellationToken: Token);

        Assert.Equal(put.Revision, (await NextAsync(batches)).Revision);
    }

    [Fact]
    public async Task A_compacted_start_ends_its_watch_and_no_other()
    {
        EtcdClient client = NewClient();
        EtcdPutResult old = await client.Kv.PutAsync(Prefix + "k", "1", cancellationToken: Token);
        EtcdPutResult put = await client.Kv.PutAsync(Prefix + "k", "2", cancellationToken: Token);
        await client.Kv.CompactAsync(put.Revision, cancellationToken: Token);
        await using EtcdWatcher other = await client.Watch.StartAsync(EtcdRange.Single(Prefix + "other"), cancellationToken: Token);

        await using IAsyncEnumerator<EtcdWatchBatch> late = client.Watch
            .WatchAsync(EtcdRange.Single(Prefix + "k"), new EtcdWatchOptions { StartRevision = old.Revision }, Token).GetAsyncEnumerator(Token);
        EtcdCompactedException gone = await Assert.ThrowsAsync<EtcdCompactedException>(() => NextAsync(late));

        Assert.Equal(put.Revision, gone.CompactRevision);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = other.GetAsyncEnumerator(Token);
        EtcdPutResult last = await client.Kv.PutAsync(Prefix + "other", "v", cancellationToken: Token);
        Assert.Equal(last.Revision, (await NextAsync(batches)).Revision);
    }

    [Fact]
    public async Task Watches_resume_when_the_proxy_is_back()
    {
        EtcdClient client = NewClient();
        EtcdClient writer = NewClient(proxy.Member);
        EtcdWatcher[] watchers = await Task.WhenAll(Enumerable.Range(0, 10).Select(
            i => client.Watch.StartAsync(EtcdRange.Single($"{Prefix}{i % 5}"), cancellationToken: Token).AsTask()));
        IAsyncEnumerator<EtcdWatchBatch>[] readers = [.. watchers.Select(watcher => Keep(watcher.GetAsyncEnumerator(Token)))];

        for (int round = 0; round < 2; round++)
        {
            var revisions = new List<long>();
            for (int i = 0; i < 5; i++)
                revisions.Add((await writer.Kv.PutAsync($"{Prefix}{i}", $"{round}", cancellationToken: Token)).Revision);
            // Some events arrive before the restart and some after it.
            await proxy.RestartAsync();
            for (int i = 0; i < 5; i++)
                revisions.Add((await writer.Kv.PutAsync($"{Prefix}{i}", "after", cancellationToken: Token)).Revision);
            for (int i = 0; i < readers.Length; i++)
            {
                Assert.Equal(revisions[i % 5], (await NextAsync(readers[i])).Revision);
                Assert.Equal(revisions[5 + (i % 5)], (await NextAsync(readers[i])).Revision);
            }
        }
    }

    [Fact]
    public async Task Progress_notifications_reach_each_watch_that_requests_them()
    {
        EtcdClient client = NewClient();
        var options = new EtcdWatchOptions { ReportProgress = true };
        await using EtcdWatcher one = await client.Watch.StartAsync(EtcdRange.Single(Prefix + "1"), options, Token);
        await using EtcdWatcher two = await client.Watch.StartAsync(EtcdRange.Single(Prefix + "2"), options, Token);
        long elsewhere = (await client.Kv.PutAsync(Prefix + "elsewhere", "", cancellationToken: Token)).Revision;

        foreach (EtcdWatcher watcher in new[] { one, two })
        {
            await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
            EtcdWatchBatch progress;
            do
                progress = await NextAsync(batches);
            while (progress.Revision < elsewhere);
            Assert.Equal(EtcdWatchBatchKind.Progress, progress.Kind);
        }
    }
}
