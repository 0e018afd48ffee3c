using System.Text.RegularExpressions;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Stress.Tests.Exhaustion;

/// <summary>Goal: a small request with a huge effect is applied or refused, and stops no member. Method: processes with 128 MiB, unless a test says otherwise.</summary>
public sealed partial class AmplificationTests : IAsyncDisposable
{
    private const string TooLarge = "etcdserver: request is too large";

    private static readonly ByteString Megabyte = ByteString.CopyFrom(new byte[1_000_000]);

    private readonly List<ServerCluster> _clusters = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static CallOptions Options => new CallOptions(deadline: DateTime.UtcNow + Patience, cancellationToken: Token).WithWaitForReady();

    private ServerCluster Cluster => _clusters[^1];

    private ChannelBase First => Cluster.Members[0].Channel;

    private KV.KVClient Kv => new(First);

    public async ValueTask DisposeAsync()
    {
        foreach (ServerCluster cluster in _clusters)
            await cluster.DisposeAsync();
    }

    [Theory]
    [InlineData(128, 100)]
    [InlineData(512, 384, Traits = ["Category", "Slow"])]
    public async Task One_transaction_moves_more_values_than_memory_to_a_lease(int mebibytes, int keys)
    {
        await StartAsync(mebibytes, mebibytes, mebibytes);
        for (int i = 0; i < keys; i++)
            await Kv.PutAsync(new() { Key = Key(i), Value = Megabyte }, Options);

        long lease = await GrantAsync();
        TxnRequest move = Nested(Enumerable.Range(0, keys).Select(n => new RequestOp { RequestPut = new() { Key = Key(n), IgnoreValue = true, Lease = lease } }));
        try
        {
            await Kv.TxnAsync(move, Options);
        }
        catch (RpcException e) when (e.Status.Detail == "etcdserver: request timed out")
        {
            // A busy machine needs longer than the server's request timeout.
            await WaitUntilAllServeAsync();
        }

        await RequireEqualAfterRestartAsync();
        Protocol.Mvccpb.KeyValue last = (await Kv.RangeAsync(new() { Key = Key(keys - 1) }, Options)).Kvs[0];
        Assert.Equal((lease, Megabyte), (last.Lease, last.Value));
    }

    [Theory]
    [InlineData(128, 0)]
    [InlineData(512, 0)]
    [InlineData(8192, 1, Traits = ["Category", "Slow"])]
    public async Task A_transaction_that_reads_its_own_put_is_refused_unless_its_member_has_the_memory(int mebibytes, int written)
    {
        await StartAsync(mebibytes, 128, 128);
        var txn = new TxnRequest { Success = { new RequestOp { RequestPut = new() { Key = Key(0), Value = Megabyte } } } };
        txn.Success.AddRange(Enumerable.Repeat(new RequestOp { RequestRange = new() { Key = Key(0) } }, 127));

        // The client refuses so long a response.
        RpcException failure = await Assert.ThrowsAsync<RpcException>(() => Kv.TxnAsync(txn, Options).ResponseAsync);
        Assert.Equal(written == 0, failure.Status.Detail == TooLarge);
        await RequireEqualAfterRestartAsync();
        Assert.Equal(written, (await Kv.RangeAsync(new() { Key = Key(0), CountOnly = true }, Options)).Count);
    }

    [Fact]
    public async Task Empty_nested_transactions_are_applied_for_a_user_and_refused_to_anybody_else()
    {
        await StartAsync(128, 128, 128);
        var auth = new Auth.AuthClient(First);
        await auth.UserAddAsync(new() { Name = "root", Password = "root" }, Options);
        await auth.UserGrantRoleAsync(new() { User = "root", Role = "root" }, Options);
        await auth.AuthEnableAsync(new(), Options);
        TxnRequest empty = new();
        foreach (int width in new[] { 32, 32, 32, 10 })
            empty = new TxnRequest { Success = { Enumerable.Repeat(new RequestOp { RequestTxn = empty }, width) } };

        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => Kv.TxnAsync(empty, Options).ResponseAsync);
        Assert.Equal("etcdserver: user name is empty", refused.Status.Detail);

        CallOptions root = Options.WithHeaders([new("token", (await auth.AuthenticateAsync(new() { Name = "root", Password = "root" }, Options)).Token)]);
        Assert.Equal(10, (await Kv.TxnAsync(empty, root)).Responses.Count);
        await auth.AuthDisableAsync(new(), root);
        await RequireEqualAfterRestartAsync();
    }

    [Theory]
    [InlineData(400_000, true, false)]
    [InlineData(300_000, true, false, Traits = ["Category", "Slow"])]
    [InlineData(450_000, false, false, Traits = ["Category", "Slow"])]
    [InlineData(100_000, true, false)]
    [InlineData(50_000, true, true)]
    public async Task A_snapshot_is_restored_only_if_it_leaves_room_for_writes_and_for_its_lease_to_end(int keys, bool isLeased, bool fits)
    {
        await StartAsync(8192);
        long lease = await GrantAsync();
        foreach (int[] numbers in Enumerable.Range(0, keys).Chunk(4096))
            await Kv.TxnAsync(Nested(numbers.Select(n => new RequestOp { RequestPut = new() { Key = Key(n), Lease = isLeased ? lease : 0 } })), Options);

        using AsyncServerStreamingCall<SnapshotResponse> snapshot = new Maintenance.MaintenanceClient(First).Snapshot(new(), Options);
        await StartAsync(128);
        var restore = new Restore.RestoreClient(First);
        using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> prepare = restore.Prepare(Options);
        await foreach (SnapshotResponse piece in snapshot.ResponseStream.ReadAllAsync(Token))
            await prepare.RequestStream.WriteAsync(new() { Blob = piece.Blob }, Token);

        await prepare.RequestStream.CompleteAsync();
        if (fits)
        {
            await restore.SwitchAsync(new() { Id = (await prepare).Id }, Options);
            await Kv.PutAsync(new() { Key = Key(0) }, Options);
            await new Lease.LeaseClient(First).LeaseRevokeAsync(new() { ID = lease }, Options);
        }
        else
        {
            RpcException refused = await Assert.ThrowsAsync<RpcException>(() => prepare.ResponseAsync);
            Assert.Equal((StatusCode.ResourceExhausted, true), (refused.StatusCode, NeededLimit().IsMatch(refused.Status.Detail)));
            await Kv.PutAsync(new() { Key = Key(0) }, Options);
        }

        await RequireEqualAfterRestartAsync();
        Assert.Equal(1, await CountAsync(Cluster.Members[0]));
    }

    [Fact]
    public async Task A_log_that_is_longer_than_the_memory_is_replayed()
    {
        await StartAsync(8192);
        for (int i = 0; i < 63; i++)
            await Kv.PutAsync(new() { Key = Key(i), Value = Megabyte }, Options);

        await RestartAsync(Cluster.Members[0], 128);
        Assert.Equal(63, await CountAsync(Cluster.Members[0]));
        await Kv.PutAsync(new() { Key = Key(0), Value = Megabyte }, Options);
        await RequireEqualAfterRestartAsync();

        // A gap in the committed terms would hide a rollback of the other members.
        string terms = (await File.ReadAllLinesAsync(Path.Combine(Cluster.Members[0].DataFolder, "member", "TERMS"), Token))[0];
        long[][] spans = [.. terms.Split(',').Select(static span => Array.ConvertAll(span.Split(':'), static number => Convert.ToInt64(number, 16)))];
        Assert.Equal([1, .. spans.SkipLast(1).Select(static span => span[2] + 1)], spans.Select(static span => span[1]));
    }

    [Fact]
    public async Task A_member_whose_state_others_have_outgrown_stops_and_names_a_limit_that_is_enough()
    {
        const int Keys = 800;
        await StartAsync(8192, 8192, 128);
        ClusterMember small = Cluster.Members[^1];
        await Cluster.MakeLeaderAsync(Cluster.Members[0], Token);

        // While it is away, it raises no alarm.
        await small.KillAsync(Token);
        for (int i = 0; i < Keys; i++)
            await Kv.PutAsync(new() { Key = ByteString.CopyFromUtf8($"{i}".PadRight(100_000)) }, Options);

        await small.LaunchAsync();
        Assert.Equal(1, (await small.Process.WaitForExitAsync(Token)).ExitCode);
        Assert.DoesNotContain(small.Process.Lines, static line => line.Contains("out of memory", StringComparison.Ordinal));
        Assert.True(int.TryParse(NeededLimit().Match(string.Join('\n', small.Process.Lines)).Groups[1].Value, out int mebibytes), Cluster.Logs());
        await RestartAsync(small, mebibytes);
        Assert.Equal(Keys, await CountAsync(small));
    }

    [GeneratedRegex(@"raise the memory limit to (\d+) MiB")]
    private static partial Regex NeededLimit();

    private static ByteString Key(int number) => ByteString.CopyFromUtf8($"{number:D8}");

    private static TxnRequest Nested(IEnumerable<RequestOp> ops) =>
        new() { Success = { ops.Chunk(64).Select(static some => new RequestOp { RequestTxn = new() { Success = { some } } }) } };

    private static async Task<long> CountAsync(ClusterMember member) => (await new KV.KVClient(member.Channel)
        .RangeAsync(new() { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0), CountOnly = true }, Options)).Count;

    private static void Limit(ClusterMember member, long mebibytes) => member.Flags = ["--unsafe-no-fsync", "--bcrypt-cost=4", $"--memory-limit-bytes={mebibytes << 20}"];

    private static async Task RestartAsync(ClusterMember member, int mebibytes)
    {
        if (member.IsActive)
            await member.KillAsync(Token);

        Limit(member, mebibytes);
        await member.StartAsync(Token);
    }

    private async Task StartAsync(params int[] mebibytes)
    {
        _clusters.Add(ServerCluster.Create(ServerProgram.Ours, MemberAddresses.OnLoopback(mebibytes.Length)));
        foreach ((ClusterMember member, int limit) in Cluster.Members.Zip(mebibytes))
            Limit(member, limit);

        await Cluster.StartAsync(Token);
    }

    private async Task<long> GrantAsync() => (await new Lease.LeaseClient(First).LeaseGrantAsync(new() { TTL = 10_000 }, Options)).ID;

    private async Task RequireEqualAfterRestartAsync()
    {
        await Cluster.WaitUntilLevelAsync(Token);
        Assert.True(Cluster.Members.All(static member => member.IsActive), Cluster.Logs());
        foreach (ClusterMember member in Cluster.Members)
            await member.KillAsync(Token);

        await Cluster.StartAsync(Token);
        await WaitUntilAllServeAsync();
        HashKVResponse[] hashes = await Task.WhenAll(
            Cluster.Members.Select(static member => new Maintenance.MaintenanceClient(member.Channel).HashKVAsync(new(), Options).ResponseAsync));
        Assert.Single(hashes.DistinctBy(static hash => hash.Hash));
    }

    // A linearizable read succeeds once its member has applied the log. During a long entry, it may time out or be refused.
    private Task WaitUntilAllServeAsync() => Cluster.WaitUntilAsync("all members to serve reads", async () =>
    {
        try
        {
            await Task.WhenAll(Cluster.Members.Select(CountAsync));
            return true;
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable)
        {
            return false;
        }
    }, Token);
}
