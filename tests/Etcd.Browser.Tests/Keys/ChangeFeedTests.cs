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
    [Trait("Category", "CI")]
    public async Task Flood_of_changes_triggers_a_reload_and_the_feed_continues()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        foreach (int[] keys in Enumerable.Range(0, 600).Chunk(100))
            await client.Kv.CommitAsync(new EtcdTxn().Then([.. keys.Select(static i => EtcdOp.Put($"many/{i}", ""))]), null, Cancel);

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
        Assert.Equal(first, await told.Reader.ReadAsync(Cancel).AsTask().WaitAsync(Patience, Cancel));

        // In one revision, it is a flood however slowly the machine writes.
        await client.Kv.DeleteAsync(EtcdRange.Prefix("many/"), null, Cancel);

        await reloaded.Task.WaitAsync(Patience, Cancel);
        long last = (await client.Kv.PutAsync("c", "", cancellationToken: Cancel)).Revision;
        Assert.Equal(last, await told.Reader.ReadAsync(Cancel).AsTask().WaitAsync(Patience, Cancel));

        await end.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }
}
