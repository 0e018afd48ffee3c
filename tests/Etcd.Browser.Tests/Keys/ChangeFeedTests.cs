using System.Threading.Channels;
using Etcd.Browser.Keys;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Testing;

namespace Etcd.Browser.Tests.Keys;

/// <summary>A page is told of each change, or told to read again: it never misses one.</summary>
public sealed class ChangeFeedTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_flood_of_changes_makes_the_page_read_again_and_then_go_on()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        var told = Channel.CreateUnbounded<long>();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        long seen = (await client.Kv.PutAsync("a", "", cancellationToken: Cancel)).Revision;
        var reloaded = new TaskCompletionSource<long>();
        Task running = new ChangeFeed(client, KeyRanges.All).RunAsync(
            seen,
            changes =>
            {
                Assert.All(changes, change => Assert.True(told.Writer.TryWrite(change.Revision)));
                return Task.CompletedTask;
            },
            async () =>
            {
                long revision = (await client.Kv.GetRangeAsync(EtcdRange.Single("a"), null, Cancel)).Header.Revision;
                reloaded.TrySetResult(revision);
                return revision;
            },
            end.Token);

        long first = (await client.Kv.PutAsync("b", "", cancellationToken: Cancel)).Revision;
        Assert.Equal(first, await told.Reader.ReadAsync(Cancel));

        for (int i = 0; i < 50; i++)
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. Enumerable.Range(0, 100).Select(j => EtcdOp.Put($"{i}/{j}", ""))]), null, Cancel);

        await reloaded.Task.WaitAsync(Cancel);
        long last = (await client.Kv.PutAsync("c", "", cancellationToken: Cancel)).Revision;
        while (await told.Reader.ReadAsync(Cancel) != last)
        {
            // Some of the flood may be told too.
        }

        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }
}
