using Etcd.Browser.Stores;
using Etcd.Browser.Times;
using Etcd.Client;
using Etcd.Testing;

namespace Etcd.Browser.Tests.Times;

/// <summary>The list of changes describes the present, however long the history is.</summary>
public sealed class DifferenceReaderTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task After_many_changes_only_keys_that_still_differ_are_listed()
    {
        await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        await using EtcdClient client = etcd.CreateClient();
        var reader = new DifferenceReader(client, KeyRanges.All);
        long then = await PutAllAsync();
        await client.Kv.DeleteAsync(EtcdRange.All, null, Cancel);
        Differences wiped = await reader.ReadAsync(EtcdRange.All, then, Cancel);
        Assert.Equal((DifferenceReader.KeysMax, false), (wiped.Keys.Count, wiped.IsWhole));

        await PutAllAsync();
        await client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Delete("0"), EtcdOp.Put("5", "other"), EtcdOp.Put("z", "")), null, Cancel);
        Differences left = await reader.ReadAsync(EtcdRange.All, then, Cancel);
        Assert.True(left.IsWhole);
        Assert.Equal([new("0", "deleted"), new("5", "changed"), new Difference("z", "new")], left.Keys);

        Differences first = await new DifferenceReader(client, KeyRanges.All, comparedBytesMax: 100).ReadAsync(EtcdRange.All, then, Cancel);
        Assert.Equal((new Difference("0", "deleted"), false), (Assert.Single(first.Keys), first.IsWhole));

        async Task<long> PutAllAsync()
        {
            long revision = 0;
            foreach (int[] some in Enumerable.Range(0, DifferenceReader.KeysMax + 1).Chunk(100))
                revision = (await client.Kv.CommitAsync(new EtcdTxn().Then([.. some.Select(static i => EtcdOp.Put($"{i}", "v"))]), null, Cancel)).Revision;

            return revision;
        }
    }
}
