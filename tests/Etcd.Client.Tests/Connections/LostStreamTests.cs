using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Connections;

/// <summary>
/// Goal: watches and sessions do not wait for ever at a call that is dead. Method: a server that ends the first call before it has heard its first
/// request, and a member that takes the server's place before the client can know.
/// </summary>
public sealed class LostStreamTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_watch_refused_during_server_shutdown_is_reopened()
    {
        EtcdClient client = NewClient(StartGoing().Url);

        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token).AsTask().WaitAsync(Patience, Token);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);
        EtcdPutResult put = await client.Kv.PutAsync(Prefix + "k", "v", cancellationToken: Token);

        Assert.Equal(put.Revision, (await NextAsync(batches)).Revision);
    }

    private FaultProxy StartGoing()
    {
        FaultProxy address = NewProxy();
        address.Redirect(Keep(Http2Script.Start(async connection =>
        {
            await connection.GreetAsync();
            await connection.TakeHeadersAsync();
            address.Redirect(Url);
            await connection.GoAwayAsync(lastStream: 0);
        })).Url);
        return address;
    }
}
