using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Calls;

/// <summary>Goal: many calls at once neither stall nor lose anything, also while an endpoint dies under them.</summary>
public sealed class LoadTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_thousand_calls_at_once_share_a_few_connections()
    {
        const int Calls = 1000;
        InProcessMember few = Keep(await InProcessMember.StartAsync(configure: options => options with { MaxConcurrentStreams = 100 }));
        FaultProxy proxy = Keep(FaultProxy.Start(few.Url));
        EtcdClient client = NewClient(proxy.Url);

        EtcdPutResult[] puts = await Task.WhenAll(
            Enumerable.Range(0, Calls).Select(i => client.Kv.PutAsync($"{i:d4}", $"{i}", cancellationToken: Token).AsTask()));

        Assert.Equal(Calls, puts.Select(put => put.Revision).Distinct().Count());
        EtcdRangeResult all = await client.Kv.GetRangeAsync(EtcdRange.All, cancellationToken: Token);
        Assert.Equal(Enumerable.Range(0, Calls).Select(i => $"{i}"), all.Items.Select(item => item.Value.ToString()));
        Assert.InRange(proxy.Accepted, 1, Calls / 100);
    }

    /// <summary>Each writer has one write under way when the endpoint dies.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task An_endpoint_that_dies_neither_fails_nor_repeats_a_write()
    {
        const int Writers = 32;
        const int Writes = 100;
        FaultProxy dying = NewProxy();
        EtcdClient client = NewClient($"Endpoints={dying.Url},{Url};LoadBalancing=RoundRobin");
        int written = 0;

        Task[] writers = [.. Enumerable.Range(0, Writers).Select(WriteAsync)];
        await UntilAsync(() => Volatile.Read(ref written) > Writers * Writes / 4);
        await dying.RefuseAsync();
        dying.Reset();

        await Task.WhenAll(writers);
        EtcdRangeResult keys = await client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token);
        Assert.Equal(Enumerable.Repeat((long)Writes, Writers), keys.Items.Select(key => key.Version));

        async Task WriteAsync(int writer)
        {
            for (int i = 0; i < Writes; i++)
            {
                await client.Kv.PutAsync($"{Prefix}{writer}", $"{i}", cancellationToken: Token);
                Interlocked.Increment(ref written);
            }
        }
    }
}
