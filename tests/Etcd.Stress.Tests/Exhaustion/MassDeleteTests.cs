using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Stress.Tests.Exhaustion;

/// <summary>Goal: every key that a member accepted can be deleted within its memory limit. Method: processes filled until NOSPACE.</summary>
[Trait("Category", "Slow")]
public sealed class MassDeleteTests : IAsyncDisposable
{
    private ServerCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static CallOptions Options => new(deadline: DateTime.UtcNow + Patience, cancellationToken: Token);

    private ClusterMember Leader => _cluster.Members[0];

    private KV.KVClient Kv => new(Leader.Channel);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(1, 128, 8, 1)]
    [InlineData(1, 256, 8, 1)]
    [InlineData(1, 1024, 8, 1)]
    [InlineData(1, 1120, 8, 1)] // Just over 2^22 keys: the worst case for a list that doubles.
    [InlineData(1, 1024, 8, 2)]
    [InlineData(1, 512, 8, 4)]
    [InlineData(1, 512, 8, 100)]
    [InlineData(1, 1024, 200, 1)]
    [InlineData(3, 512, 8, 1)]
    public async Task A_full_index_survives_the_largest_deletes_through_all_members_at_once(int members, int mebibytes, int keyBytes, int versions)
    {
        await StartAsync(members, mebibytes);
        await FillIndexAsync(n => new() { Key = Key(KeyOfWrite(n, versions), keyBytes) });
        int keys = (int)(await CountAsync(Leader)).Count;
        await Task.WhenAll(_cluster.Members.Select((member, i) => DeleteAsync(member, 1 + (keys * i / members), 1 + (keys * (i + 1) / members))));
        await DeleteAsync(Leader, 0, 1);
        await _cluster.Members[^1].KillAsync(Token);
        await _cluster.Members[^1].StartAsync(Token);
        await RequireEmptyAndWritableAsync();

        Task DeleteAsync(ClusterMember member, int from, int to) =>
            new KV.KVClient(member.Channel).DeleteRangeAsync(new() { Key = Key(from, keyBytes), RangeEnd = Key(to, keyBytes) }, Options).ResponseAsync;
    }

    [Theory]
    [InlineData(128, 1)]
    [InlineData(1024, 1)]
    [InlineData(512, 97)]
    public async Task A_full_index_survives_the_end_of_a_lease_with_all_its_keys_and_is_filled_again(int mebibytes, int versions)
    {
        await StartAsync(1, mebibytes);
        var leases = new Lease.LeaseClient(Leader.Channel);
        foreach ((int keyBytes, int writes) in new[] { (8, versions), (1000, 1) })
        {
            long other = (await leases.LeaseGrantAsync(new() { TTL = 1000 }, Options)).ID;
            await Kv.PutAsync(new() { Key = Key(1, 1), Lease = other }, Options);
            long lease = (await leases.LeaseGrantAsync(new() { TTL = 1000 }, Options)).ID;
            await FillIndexAsync(n => new() { Key = Key(KeyOfWrite(n, writes), keyBytes), Lease = lease });
            Assert.True((await CountAsync(Leader)).Count > 40 * mebibytes);
            await leases.LeaseRevokeAsync(new() { ID = lease }, Options);
            // A compaction keeps the tombstones of its own revision.
            await leases.LeaseRevokeAsync(new() { ID = other }, Options);
            await RequireEmptyAndWritableAsync();
        }
    }

    private static int KeyOfWrite(int write, int versions) => (write / (100 * versions) * 100) + (write % 100);

    private static ByteString Key(int number, int bytes) => ByteString.CopyFromUtf8($"{number}".PadLeft(bytes, '0'));

    private static Task<RangeResponse> CountAsync(ClusterMember member) => new KV.KVClient(member.Channel)
        .RangeAsync(new() { Key = Key(0, 1), RangeEnd = ByteString.CopyFrom(0), CountOnly = true }, Options.WithWaitForReady()).ResponseAsync;

    private async Task StartAsync(int members, int mebibytes)
    {
        // The election timeout also extends the request timeout: millions of deletes take seconds.
        _cluster = ServerCluster.Create(
            ServerProgram.Ours,
            MemberAddresses.OnLoopback(members),
            ["--unsafe-no-fsync", "--election-timeout=15000", $"--memory-limit-bytes={mebibytes << 20}"]);
        await _cluster.StartAsync(Token);
        await _cluster.MakeLeaderAsync(Leader, Token);
        await HeapLimit.RequireAsync(Leader.Addresses.ClientUrl, mebibytes / 4 * 3);
    }

    private async Task FillIndexAsync(Func<int, PutRequest> put)
    {
        RpcException full = await Assert.ThrowsAsync<RpcException>(async () =>
        {
            foreach (int[] numbers in Enumerable.Range(0, 20_000_000).Chunk(100))
                await Kv.TxnAsync(new() { Success = { numbers.Select(n => new RequestOp { RequestPut = put(n) }) } }, Options);
        });
        Assert.Equal("etcdserver: mvcc: database space exceeded", full.Status.Detail);
    }

    private async Task RequireEmptyAndWritableAsync()
    {
        await Kv.CompactAsync(new() { Revision = (await CountAsync(Leader)).Header.Revision, Physical = true }, Options);
        foreach (ClusterMember member in _cluster.Members)
        {
            Assert.Equal(0, (await CountAsync(member)).Count);
            await new Maintenance.MaintenanceClient(member.Channel).DefragmentAsync(new(), Options);
        }

        var maintenance = new Maintenance.MaintenanceClient(Leader.Channel);
        foreach (AlarmMember alarm in (await maintenance.AlarmAsync(new(), Options)).Alarms)
            await maintenance.AlarmAsync(new() { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = alarm.Alarm, MemberID = alarm.MemberID }, Options);

        await Kv.PutAsync(new() { Key = Key(1, 1) }, Options);
    }
}
