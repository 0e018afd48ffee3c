using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Sdk;

/// <summary>
/// Goal: a client that was at a member that is ahead and comes to one that is behind sees no old data: linearizable reads wait or fail, and its
/// watch tells every revision once. Method: one watch, whose way leads to the one member or to the other; only this test writes, so that
/// revisions are numbers without a gap. A serializable read shows that the member is behind.
/// </summary>
[Collection(ClusterQueues.Main)]
public sealed class LaggingMemberTests : ClientSuite
{
    private const int Writes = 10;
    private const string Key = "k";

    private string _url = "";
    private long _revision;

    protected override string Url => _url;

    /// <summary>Behind because it is cut off from the others: it can say nothing of the present until it is back.</summary>
    [Fact]
    [Needs("ip")]
    public async Task Partitioned_member_serves_no_stale_data_and_the_watch_resumes_after_healing()
    {
        await MemberNetwork.RequireAsync(Token);
        await using MemberNetwork network = await MemberNetwork.CreateAsync(3, Token);
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, network.Places, "--unsafe-no-fsync", "--heartbeat-interval=50", "--election-timeout=500");
        await using Switch way = await StartAsync(cluster);
        int lonely = cluster.Members.Index().Single(each => each.Item == way.Behind).Index;
        await way.UseAheadAsync();
        await using Told told = await WatchAsync(way.Client);
        await WriteAsync();
        await told.UntilAsync(_revision);

        await network.CutAsync(lonely, Token);
        await WriteAsync();
        await told.UntilAsync(_revision);
        await way.UseBehindAsync();
        await using EtcdClient atBehind = NewClient(way.Behind.Addresses.ClientUrl);
        EtcdKeyValue? old = await atBehind.Kv.GetAsync(Key, new EtcdGetOptions { Serializable = true }, Token);
        Assert.False(old?.ModRevision >= _revision, "the member is not behind");
        var soon = new EtcdGetOptions { Timeout = TimeSpan.FromSeconds(1) };
        await Assert.ThrowsAnyAsync<EtcdException>(async () => await way.Client.Kv.GetAsync(Key, soon, Token));
        await WriteAsync();

        await network.HealAsync(lonely, Token);
        await told.UntilAsync(_revision);
        Assert.True((await way.Client.Kv.GetAsync(Key, null, Token))?.ModRevision >= _revision);
        await WriteAsync();
        await told.UntilAsync(_revision);
        told.RequireEachOnce();
    }

    /// <summary>Behind because it stood still: when it goes on it believes for a moment that it knows the newest.</summary>
    [Fact]
    public async Task Paused_member_serves_no_stale_data_and_the_watch_resumes()
    {
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--heartbeat-interval=50", "--election-timeout=500");
        await using Switch way = await StartAsync(cluster);
        await way.UseAheadAsync();
        await using Told told = await WatchAsync(way.Client);
        for (int round = 0; round < 5; round++)
        {
            way.Behind.Pause();
            await WriteAsync();
            await told.UntilAsync(_revision);
            await way.UseBehindAsync();

            way.Behind.Resume();
            Assert.True((await way.Client.Kv.GetAsync(Key, null, Token))?.ModRevision >= _revision);
            await WriteAsync();
            await told.UntilAsync(_revision);
            await way.UseAheadAsync();
        }

        told.RequireEachOnce();
    }

    private async Task<Switch> StartAsync(ServerCluster cluster)
    {
        ClusterMember leader = await cluster.StartAsync(Token);
        ClusterMember behind = cluster.Members.First(member => member != leader);
        ClusterMember ahead = cluster.Members.First(member => member != leader && member != behind);
        _url = $"{leader.Addresses.ClientUrl},{ahead.Addresses.ClientUrl}";
        FaultProxy[] proxies = [Keep(FaultProxy.Start(ahead.Addresses.ClientUrl)), Keep(FaultProxy.Start(behind.Addresses.ClientUrl))];
        EtcdClient client = NewClient(string.Join(',', proxies.Select(proxy => proxy.Url)), options => options.Retry.MaxDelay = TimeSpan.FromMilliseconds(100));
        return new Switch(client, behind, proxies[0], proxies[1]);
    }

    private async Task WriteAsync()
    {
        await using EtcdClient writer = NewClient();
        for (int i = 0; i < Writes; i++)
            _revision = await PutAsync(writer);
    }

    // While a leader is elected a put may have no answer: it is made again, and was perhaps carried out before, or will be.
    private static async Task<long> PutAsync(EtcdClient writer)
    {
        while (true)
        {
            try
            {
                return (await writer.Kv.PutAsync(Key, "v", null, Token)).Revision;
            }
            catch (EtcdException e) when (e.IsTransient)
            {
                Token.ThrowIfCancellationRequested();
            }
        }
    }

    private static async Task<Told> WatchAsync(EtcdClient client) => new(await client.Watch.StartAsync(EtcdRange.All, cancellationToken: Token));

    /// <summary>A client whose way leads to one of two members.</summary>
    private sealed class Switch(EtcdClient client, ClusterMember behind, FaultProxy toAhead, FaultProxy toBehind) : IAsyncDisposable
    {
        private FaultProxy? _closed;

        public EtcdClient Client => client;

        public ClusterMember Behind => behind;

        public Task UseAheadAsync() => UseAsync(toAhead, toBehind);

        public Task UseBehindAsync() => UseAsync(toBehind, toAhead);

        public ValueTask DisposeAsync() => client.DisposeAsync();

        private async Task UseAsync(FaultProxy open, FaultProxy closed)
        {
            if (_closed == open)
                open.Accept();

            await closed.RefuseAsync();
            closed.Reset();
            _closed = closed;
        }
    }

    /// <summary>What a watch has told.</summary>
    private sealed class Told : IAsyncDisposable
    {
        private readonly EtcdWatcher _watcher;
        private readonly IAsyncEnumerator<EtcdWatchBatch> _batches;
        private readonly List<long> _revisions = [];

        public Told(EtcdWatcher watcher)
        {
            _watcher = watcher;
            _batches = watcher.GetAsyncEnumerator(Token);
        }

        public async Task UntilAsync(long revision)
        {
            while (_revisions.LastOrDefault() < revision)
                _revisions.Add((await NextAsync(_batches)).Revision);
        }

        public void RequireEachOnce() =>
            Assert.Equal(Enumerable.Range(0, _revisions.Count).Select(i => _watcher.StartRevision + i), _revisions);

        public async ValueTask DisposeAsync()
        {
            await _batches.DisposeAsync();
            await _watcher.DisposeAsync();
        }
    }
}
