using System.Text.RegularExpressions;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Stress.Tests.Exhaustion;

/// <summary>Goal: a member with 128 MiB serves or refuses, and stops only if its index cannot fit. Method: processes with that limit.</summary>
public sealed partial class MemoryBudgetTests : IAsyncDisposable
{
    private const string Limit = "--memory-limit-bytes=134217728";
    private const string NoSpace = "etcdserver: mvcc: database space exceeded";
    private const string TooLarge = "etcdserver: request is too large";
    private const string TooMany = "etcdserver: too many requests";

    private static readonly ByteString First = ByteString.CopyFromUtf8("0");
    private static readonly ByteString End = ByteString.CopyFromUtf8("a");

    private ServerCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static CallOptions Options => new(deadline: DateTime.UtcNow + Patience, cancellationToken: Token);

    private ClusterMember Small => _cluster.Members[^1];

    private KV.KVClient Kv => new(_cluster.Members[0].Channel);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(1, true, Traits = ["Category", "Slow"])]
    [InlineData(3, true)]
    [InlineData(3, false, Traits = ["Category", "Slow"])]
    public async Task More_values_than_memory_are_written_and_survive_a_crash(int members, bool leads)
    {
        await StartAsync(members);
        if (leads)
            await _cluster.MakeLeaderAsync(Small, Token);

        await FillAsync(10_000, keyBytes: 8, valueBytes: 10_000);
        await Task.WhenAll(Enumerable.Range(0, 16).Select(async writer =>
        {
            for (int i = 0; i < 200; i++)
                await Kv.PutAsync(Put(writer, 8, 10_000), Options);
        }));

        // Only the last hundred keys were created at revision 101.
        foreach (long revision in new long[] { 101, 102 })
        {
            var older = new Compare { Key = First, RangeEnd = End, CreateRevision = revision };
            (older.Target, older.Result) = (Compare.Types.CompareTarget.Create, Compare.Types.CompareResult.Less);
            var txn = new TxnRequest { Compare = { older }, Success = { new RequestOp { RequestPut = Put(0, 8, 0) } } };
            Assert.Equal(revision == 102, (await Kv.TxnAsync(txn, Options)).Succeeded);
        }

        await _cluster.WaitUntilLevelAsync(Token);
        Assert.True(Small.IsActive, _cluster.Logs());
        await Small.KillAsync(Token);
        await Small.StartAsync(Token);
        Assert.Equal(10_000, await CountAsync());
        await RequireWholeReadsRefusedAsync(new() { Key = First, RangeEnd = End, SortTarget = RangeRequest.Types.SortTarget.Value });
    }

    [Theory]
    [InlineData(1, 150)]
    [InlineData(1, 8, Traits = ["Category", "Slow"])]
    [InlineData(3, 200, Traits = ["Category", "Slow"])]
    public async Task A_full_index_raises_NOSPACE_until_keys_are_deleted_and_compacted(int members, int keyBytes)
    {
        await StartAsync(members);
        Assert.Equal(NoSpace, (await Assert.ThrowsAsync<RpcException>(() => FillAsync(1_000_000, keyBytes))).Status.Detail);
        await Small.Process.WaitForLineAsync("the key index has reached its memory limit", Token);
        await Small.Process.WaitForLineAsync("the key index has used most of its memory", Token);

        await RequireWholeReadsRefusedAsync(new() { Key = First, RangeEnd = End, KeysOnly = true });
        long revision = await DeleteAllAndLoseAWatchAsync(withPrevious: false);
        await Kv.CompactAsync(new CompactionRequest { Revision = revision, Physical = true }, Options);
        var maintenance = new Maintenance.MaintenanceClient(Small.Channel);
        Assert.Equal(0, await CountAsync());
        await maintenance.DefragmentAsync(new DefragmentRequest(), Options);
        AlarmMember alarm = Assert.Single((await maintenance.AlarmAsync(new AlarmRequest(), Options)).Alarms);
        await maintenance.AlarmAsync(
            new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = alarm.Alarm, MemberID = alarm.MemberID }, Options);
        await FillAsync(1000, keyBytes);
        Assert.Equal(1000, await CountAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_index_of_nearly_half_the_heap_is_writable_and_is_deleted_at_once()
    {
        await StartAsync(1, isLimited: false);
        await Small.KillAsync(Token);
        Small.Flags = [.. Small.Flags, $"--memory-limit-bytes={512 << 20}"];
        await Small.StartAsync(Token);
        await CountAsync();
        await FillAsync(540_000, keyBytes: 200);

        Assert.Equal(540_000, (await Kv.DeleteRangeAsync(new() { Key = First, RangeEnd = End }, Options)).Deleted);
    }

    [Fact]
    public async Task A_restart_needs_no_memory_for_the_key_of_each_version()
    {
        await StartAsync(1);
        ByteString[] keys = [.. Enumerable.Range(0, 1000).Select(static n => ByteString.CopyFromUtf8($"{n}".PadRight(10 * (n + 1), '-')))];
        foreach (ByteString[] some in Enumerable.Repeat(keys, 22).SelectMany(static all => all.Chunk(100)))
            await Kv.TxnAsync(new() { Success = { some.Select(static key => new RequestOp { RequestPut = new() { Key = key } }) } }, Options);

        await Small.KillAsync(Token);
        await Small.StartAsync(Token);
        Assert.Equal(keys.Length, await CountAsync());
        Assert.Equal(22, (await Kv.RangeAsync(new() { Key = keys[^1] }, Options)).Kvs[0].Version);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3, Traits = ["Category", "Slow"])]
    public async Task A_member_whose_index_cannot_fit_names_a_limit_that_is_enough(int members)
    {
        // Alone it loads its own store; in a cluster it gets a snapshot.
        await StartAsync(members, isLimited: false);
        if (members > 1)
            await Small.KillAsync(Token);

        await FillAsync(30_000, keyBytes: 4000);
        if (members == 1)
            await Small.TerminateAsync(Token);

        Small.Flags = [.. Small.Flags, Limit];
        await Small.LaunchAsync();
        Assert.Equal(1, (await Small.Process.WaitForExitAsync(Token)).ExitCode);
        Match needed = NeededLimit().Match(string.Join('\n', Small.Process.Lines));
        Assert.True(long.TryParse(needed.Groups[1].Value, out long mebibytes), _cluster.Logs());

        Small.Flags = [.. Small.Flags.SkipLast(1), $"--memory-limit-bytes={mebibytes << 20}"];
        await Small.StartAsync(Token);
        await _cluster.WaitUntilLevelAsync(Token);
        await new KV.KVClient(Small.Channel).PutAsync(Put(0, 8, 0), Options);
        Assert.Equal(30_001, await CountAsync());
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task A_watch_whose_previous_values_cannot_fit_is_cancelled()
    {
        await StartAsync(1);
        await FillAsync(10_000, keyBytes: 8, valueBytes: 10_000);
        await DeleteAllAndLoseAWatchAsync(withPrevious: true);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Watchers_beyond_the_budget_are_refused()
    {
        await StartAsync(1);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(Small.Channel).Watch(Options);
        var create = new WatchRequest { CreateRequest = new() { Key = First } };
        for (int i = 0; i < 16_384; i++)
            Assert.False((await AskAsync(watch, create)).Canceled);

        Assert.Equal(TooMany, (await AskAsync(watch, create)).CancelReason);
        await AskAsync(watch, new WatchRequest { CancelRequest = new() { WatchId = 1 } });
        Assert.False((await AskAsync(watch, create)).Canceled);
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(3000, 60_000)]
    [InlineData(200, 1_400_000)]
    public async Task A_flood_of_calls_is_served_or_refused_while_leases_are_renewed(int clients, int valueBytes)
    {
        await StartAsync(1);
        var leases = new Lease.LeaseClient(Small.Channel);
        long lease = (await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 100 }, Options)).ID;
        PutRequest put = Put(0, 8, valueBytes);
        await Kv.PutAsync(put, Options);
        var flood = Task.WhenAll(Enumerable.Range(0, clients).Select(async _ =>
        {
            await AllowRefusalAsync(Kv.PutAsync(put, Options).ResponseAsync);
            await AllowRefusalAsync(Kv.RangeAsync(new RangeRequest { Key = put.Key }, Options).ResponseAsync);
        }));

        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals = leases.LeaseKeepAlive(Options);
        while (!flood.IsCompleted)
            Assert.Equal(100, (await AskAsync(renewals, new LeaseKeepAliveRequest { ID = lease })).TTL);

        await flood;
        Assert.Equal(1, await CountAsync());
    }

    [GeneratedRegex(@"raise the memory limit to (\d+) MiB")]
    private static partial Regex NeededLimit();

    private static PutRequest Put(int number, int keyBytes, int valueBytes) =>
        new() { Key = ByteString.CopyFromUtf8($"{number}".PadLeft(keyBytes, '0')), Value = ByteString.CopyFrom(new byte[valueBytes]) };

    private static async Task RequireTooLargeAsync<T>(AsyncUnaryCall<T> call) =>
        Assert.Equal(TooLarge, (await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync)).Status.Detail);

    private static async Task AllowRefusalAsync(Task call)
    {
        if (await Record.ExceptionAsync(() => call) is { } error)
            Assert.Equal(TooMany, Assert.IsType<RpcException>(error).Status.Detail);
    }

    private static async Task<TResponse> AskAsync<TRequest, TResponse>(AsyncDuplexStreamingCall<TRequest, TResponse> call, TRequest request)
    {
        await call.RequestStream.WriteAsync(request, Token);
        Assert.True(await call.ResponseStream.MoveNext(Token));
        return call.ResponseStream.Current;
    }

    /// <summary>Only the last member is limited, and the first one leads.</summary>
    private async Task StartAsync(int members, bool isLimited = true)
    {
        string[] flags = isLimited ? [] : ["--snapshot-count=10", "--snapshot-catchup-entries=10"];
        _cluster = ServerCluster.Create(ServerProgram.Ours, MemberAddresses.OnLoopback(members), ["--unsafe-no-fsync", .. flags]);
        Small.Flags = isLimited ? [.. Small.Flags, Limit] : Small.Flags;
        await _cluster.StartAsync(Token);
        await _cluster.MakeLeaderAsync(_cluster.Members[0], Token);
        if (isLimited)
            await HeapLimit.RequireAsync(Small.Addresses.ClientUrl, 96);
    }

    private async Task FillAsync(int keys, int keyBytes, int valueBytes = 0)
    {
        foreach (int[] numbers in Enumerable.Range(0, keys).Chunk(100))
            await Kv.TxnAsync(new() { Success = { numbers.Select(n => new RequestOp { RequestPut = Put(n, keyBytes, valueBytes) }) } }, Options);
    }

    private async Task RequireWholeReadsRefusedAsync(RangeRequest unstreamed)
    {
        var kv = new KV.KVClient(Small.Channel);
        var all = new RangeRequest { Key = First, RangeEnd = End };
        await RequireTooLargeAsync(kv.RangeAsync(unstreamed, Options));
        foreach (RangeRequest range in new[] { all, unstreamed })
            await RequireTooLargeAsync(kv.TxnAsync(new() { Success = { new RequestOp { RequestRange = range } } }, Options));

        using var http = new HttpClient();
        using var json = new StringContent(all.ToString());
        using HttpResponseMessage response = await http.PostAsync(new Uri(Small.Addresses.ClientUrl + "/v3/kv/range"), json, Token);
        Assert.Contains(TooLarge, await response.Content.ReadAsStringAsync(Token), StringComparison.Ordinal);
    }

    /// <returns>A revision after that of the delete: compaction keeps the tombstones of its own revision.</returns>
    private async Task<long> DeleteAllAndLoseAWatchAsync(bool withPrevious)
    {
        await CountAsync();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(Small.Channel).Watch(Options);
        await AskAsync(watch, new WatchRequest { CreateRequest = new() { Key = First, RangeEnd = End, PrevKv = withPrevious } });
        ByteString second = (await Kv.RangeAsync(new RangeRequest { Key = First, RangeEnd = End, Limit = 2 }, Options)).Kvs[1].Key;
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> narrow = new Watch.WatchClient(Small.Channel).Watch(Options);
        await AskAsync(narrow, new WatchRequest { CreateRequest = new() { Key = First, RangeEnd = second } });
        await AskAsync(narrow, new WatchRequest { CreateRequest = new() { Key = second } });
        long revision = (await Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = second, RangeEnd = End }, Options)).Header.Revision;
        Assert.True(await watch.ResponseStream.MoveNext(Token));
        Assert.Equal((true, revision + 1), (watch.ResponseStream.Current.Canceled, watch.ResponseStream.Current.CompactRevision));
        Assert.True(await narrow.ResponseStream.MoveNext(Token));
        Assert.Equal(second, Assert.Single(narrow.ResponseStream.Current.Events).Kv.Key);

        await Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = First, RangeEnd = End }, Options);
        Assert.True(await narrow.ResponseStream.MoveNext(Token));
        return Assert.Single(narrow.ResponseStream.Current.Events).Kv.ModRevision;
    }

    private async Task<long> CountAsync()
    {
        var all = new RangeRequest { Key = First, RangeEnd = End, CountOnly = true };
        return (await new KV.KVClient(Small.Channel).RangeAsync(all, Options.WithWaitForReady())).Count;
    }
}
