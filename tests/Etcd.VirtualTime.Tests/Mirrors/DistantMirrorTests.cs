using Etcd.Client;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Mirrors;

/// <summary>Goal: a mirror does not pay a round trip for each revision, and still copies every change in order.</summary>
public sealed class DistantMirrorTests : ClientSuite
{
    private VirtualMember[] _members = [];

    protected override string Url => _members.Single(static member => member.IsLeader).Url;

    private EtcdClient Client => field ??= NewClient();

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _members = await World.StartClusterAsync(3);
        World.PeerLatency = TimeSpan.FromMilliseconds(25);
    }

    [Fact]
    public async Task A_burst_of_revisions_is_copied_within_a_few_round_trips()
    {
        await MirrorAsync(128, [.. Enumerable.Range(0, 500).Select(static i => new EtcdTxn().Then(EtcdOp.Put($"from/{i % 100}", $"{i}")))]);

        Assert.Equal(await ChangesAsync("from/"), await ChangesAsync("to/"));

        ValueTask<string[]> ChangesAsync(string prefix) => HistoryAsync(prefix).SelectMany(static batch => batch.Events)
            .Select(change => $"{change.Key.ToString()[prefix.Length..]}={change.Value}").Take(500).ToArrayAsync(Token);
    }

    [Theory]
    [InlineData(5, 1)]
    [InlineData(128, 100_000)]
    public async Task Joining_revisions_never_splits_one(int maxTxnOps, int valueBytes)
    {
        string value = new('v', valueBytes);
        await MirrorAsync(
            maxTxnOps, [.. Enumerable.Range(0, 10).Select(i => new EtcdTxn().Then(EtcdOp.Put($"from/{i}/x", value), EtcdOp.Put($"from/{i}/y", value)))]);

        EtcdRangeResult copies = await Client.Kv.GetRangeAsync(EtcdRange.Prefix("to/"), null, Token);
        Assert.Equal(20, copies.Items.Count);
        Assert.All(copies.Items.Chunk(2), static pair => Assert.Equal(pair[0].ModRevision, pair[1].ModRevision));
    }

    private IAsyncEnumerable<EtcdWatchBatch> HistoryAsync(string prefix) =>
        Client.Watch.WatchAsync(EtcdRange.Prefix(prefix), new EtcdWatchOptions { StartRevision = 1 }, Token);

    private async Task MirrorAsync(int maxTxnOps, EtcdTxn[] burst)
    {
        var mirror = new EtcdMirror(Client, Client, new EtcdMirrorOptions { Prefix = "from/", DestinationPrefix = (EtcdKey)"to/", MaxTxnOps = maxTxnOps });
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task running = mirror.RunAsync(ending.Token);
        await UntilAsync(() => mirror.Revision != 0);

        EtcdTxnResult[] results = await Task.WhenAll(burst.Select(txn => Client.Kv.CommitAsync(txn, null, Token).AsTask()));
        await World.PassAsync(TimeSpan.FromSeconds(2));

        Assert.True(mirror.Revision >= results.Max(static result => result.Revision));
        await ending.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }
}
