using Etcd.Client;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Mirrors;

/// <summary>Goal: a mirror does not pay a round trip for each revision, and still copies every change in order.</summary>
public sealed class DistantMirrorTests : ClientSuite
{
    private VirtualMember[] _members = [];

    protected override string Url => _members.Single(static member => member.IsLeader).Url;

    [Fact]
    public async Task A_burst_of_revisions_is_copied_within_a_few_round_trips()
    {
        _members = await World.StartClusterAsync(3);
        World.PeerLatency = TimeSpan.FromMilliseconds(25);
        EtcdClient client = NewClient();
        var mirror = new EtcdMirror(client, client, new EtcdMirrorOptions { Prefix = "from/", DestinationPrefix = (EtcdKey)"to/" });
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(Token);
        Task running = mirror.RunAsync(ending.Token);
        await UntilAsync(() => mirror.Revision != 0);

        EtcdPutResult[] puts = await Task.WhenAll(Enumerable.Range(0, 500).Select(i => client.Kv.PutAsync($"from/{i % 100}", $"{i}", null, Token).AsTask()));
        await World.PassAsync(TimeSpan.FromSeconds(2));

        Assert.True(mirror.Revision >= puts.Max(static put => put.Revision));
        Assert.Equal(await ChangesAsync("from/"), await ChangesAsync("to/"));
        await ending.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        ValueTask<string[]> ChangesAsync(string prefix) => client.Watch.WatchAsync(EtcdRange.Prefix(prefix), new EtcdWatchOptions { StartRevision = 1 }, Token)
            .SelectMany(static batch => batch.Events).Select(change => $"{change.Key.ToString()[prefix.Length..]}={change.Value}").Take(puts.Length).ToArrayAsync(Token);
    }
}
