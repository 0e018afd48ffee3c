using System.Globalization;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Stress.Tests.Exhaustion.Abuse;

/// <summary>Three members with a memory limit, and a well-behaved administrator who checks them and repairs what requests may rightly have done.</summary>
internal sealed class AbusedCluster : IAsyncDisposable
{
    private static readonly ByteString Everything = ByteString.CopyFrom(0);
    private static readonly ByteString Probe = ByteString.CopyFromUtf8("probe");

    private readonly HttpClient _http = new();
    private readonly ServerCluster _cluster;
    private readonly StoreShape _shape;
    private double _filledBytes;

    private AbusedCluster(ServerCluster cluster, StoreShape shape) => (_cluster, _shape) = (cluster, shape);

    /// <summary>Names the cause in a failure.</summary>
    public string Doing { get; set; } = "filling";

    /// <summary>The token of root; null without authentication.</summary>
    public string? Token { get; private set; }

    public IReadOnlyList<string> Urls => [.. _cluster.Members.Select(static member => member.Addresses.ClientUrl)];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private CallOptions Options => new(Token is null ? null : [new("token", Token)], DateTime.UtcNow + Patience, Cancel);

    private ChannelBase First => _cluster.Members[0].Channel;

    private KV.KVClient Kv => new(First);

    private Auth.AuthClient Users => new(First);

    private Lease.LeaseClient Leases => new(First);

    private Maintenance.MaintenanceClient Admin => new(First);

    public static async Task<AbusedCluster> StartAsync(int mebibytes, StoreShape shape)
    {
        var cluster = new AbusedCluster(
            ServerCluster.Create(
                ServerProgram.Ours, MemberAddresses.OnLoopback(3), ["--unsafe-no-fsync", "--bcrypt-cost=4", $"--memory-limit-bytes={mebibytes << 20}"]),
            shape);
        try
        {
            await cluster._cluster.StartAsync(Cancel);
            await HeapLimit.RequireAsync(cluster.Urls[0], mebibytes / 4 * 3);
            await cluster.FillAsync();
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public async Task<(long Revision, ulong Index)> PositionAsync()
    {
        StatusResponse status = await RetryAsync("a status", () => Admin.StatusAsync(new(), Options).ResponseAsync);
        return (status.Header.Revision, status.RaftAppliedIndex);
    }

    /// <summary>Each member must soon serve a write and a read, even while the burst goes on.</summary>
    /// <param name="alsoLarge">Whether they may be as large as what the burst's stalled calls hold.</param>
    public async Task RequireServingAsync(bool alsoLarge)
    {
        var put = new PutRequest { Key = Probe, Value = ByteString.CopyFrom(new byte[alsoLarge ? 200_000 : 1]) };
        foreach (ClusterMember member in _cluster.Members)
        {
            var kv = new KV.KVClient(member.Channel);
            await RetryAsync($"a put on {member.Name}", async () =>
            {
                try
                {
                    await kv.PutAsync(put, Options);
                }
                catch (RpcException e) when (e.Status.Detail is "etcdserver: mvcc: database space exceeded" or "etcdserver: corrupt cluster")
                {
                    // An alarm, which a request may raise.
                }

                return await kv.RangeAsync(new() { Key = Probe }, Options);
            });
        }
    }

    /// <summary>After a burst: its reservations must be gone, and the store gets its shape back.</summary>
    public async Task RecoverAsync()
    {
        foreach (ClusterMember member in _cluster.Members)
        {
            await RetryAsync($"{member.Name} to release its memory", async () =>
                await MetricAsync(member, "etcd_server_memory_clients_bytes") is < 1 << 20 and var bytes ? bytes : throw new TimeoutException());
        }

        bool hadAlarm = await DisarmAsync();
        double bytes = await MetricAsync(_cluster.Members[0], "etcd_server_memory_index_bytes");
        long keys = (await RetryAsync("a count", () => Kv.RangeAsync(new() { Key = Everything, RangeEnd = Everything, CountOnly = true }, Options).ResponseAsync)).Count;
        long ttl = (await RetryAsync("a TTL", () => Leases.LeaseTimeToLiveAsync(new() { ID = StoreShape.FirstLease }, Options).ResponseAsync)).TTL;
        if (keys < _shape.Keys * 0.9 || ttl < 0 || (hadAlarm && bytes > _filledBytes * 1.1))
        {
            await EmptyAsync();
            await FillAsync();
        }
    }

    public async Task RequireEqualAndRestartAsync()
    {
        Doing = $"{Doing}, then a restart";
        HashKVResponse before = await RequireEqualAsync(revision: 0);
        foreach (ClusterMember member in _cluster.Members)
            await member.KillAsync(Cancel);

        // The cluster's own start asks for the status without a user, which is refused while authentication is on.
        foreach (ClusterMember member in _cluster.Members)
            await member.LaunchAsync();

        await RequireServingAsync(alsoLarge: false);

        // A write whose client has left may still have been under way.
        HashKVResponse after = await RequireEqualAsync(before.HashRevision);
        Assert.Equal((before.HashRevision, before.CompactRevision, before.Hash), (after.HashRevision, after.CompactRevision, after.Hash));
        await RequireServingAsync(alsoLarge: true);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        await _cluster.DisposeAsync();
    }

    private static bool IsRepeat(RpcException e) => e.Status.Detail.Contains("already exists", StringComparison.Ordinal)
        || e.Status.Detail.EndsWith("not found", StringComparison.Ordinal) || e.Status.Detail.EndsWith("has been compacted", StringComparison.Ordinal);

    private async Task<HashKVResponse> RequireEqualAsync(long revision) => await RetryAsync("equal hashes", async () =>
    {
        // Without leases no key expires, so the history stands still.
        await EndShortLeasesAsync();
        HashKVResponse[] hashes = await Task.WhenAll(_cluster.Members.Select(async member =>
        {
            // A hash is local, and a member that has just started may lack the last writes.
            await new KV.KVClient(member.Channel).RangeAsync(new() { Key = Probe, CountOnly = true }, Options);
            return await new Maintenance.MaintenanceClient(member.Channel).HashKVAsync(new() { Revision = revision }, Options);
        }));
        if (hashes.DistinctBy(static h => (h.HashRevision, h.CompactRevision)).Count() > 1)
            throw new TimeoutException();

        return Assert.Single(hashes.DistinctBy(static h => h.Hash));
    });

    // Locks grant leases of a minute to clients that bring none.
    private async Task EndShortLeasesAsync() => await SendAllAsync((await Leases.LeaseLeasesAsync(new(), Options)).Leases
        .Where(lease => lease.ID >= StoreShape.FirstLease + _shape.Leases).Select(static lease => new LeaseRevokeRequest { ID = lease.ID }));

    private async Task<bool> DisarmAsync()
    {
        AlarmResponse raised = await RetryAsync("the alarms", () => Admin.AlarmAsync(new(), Options).ResponseAsync);
        await SendAllAsync(raised.Alarms.Select(static a => new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = a.Alarm, MemberID = a.MemberID }));
        return raised.Alarms.Count > 0;
    }

    private async Task EmptyAsync()
    {
        await SendAllAsync([new DeleteRangeRequest { Key = Everything, RangeEnd = Everything }]);
        await RetryAsync("the leases", async () =>
        {
            await EndShortLeasesAsync();
            return true;
        });

        // A compaction keeps the tombstones of its own revision, and a full index takes no put.
        await DisarmAsync();
        for (int pass = 0; pass < 2; pass++)
        {
            await SendAllAsync([new CompactionRequest { Revision = (await PositionAsync()).Revision, Physical = true }]);
            await RequireServingAsync(alsoLarge: false);
        }

        foreach (ClusterMember member in _cluster.Members)
            await RetryAsync("a defragmentation", () => new Maintenance.MaintenanceClient(member.Channel).DefragmentAsync(new(), Options).ResponseAsync);

        await DisarmAsync();
    }

    private async Task FillAsync()
    {
        try
        {
            foreach (IEnumerable<IMessage> step in _shape.Steps())
                await SendAllAsync(step);
        }
        catch (RpcException e) when (e.Status.Detail == "etcdserver: mvcc: database space exceeded" && Doing != "filling")
        {
            // What earlier bursts have left takes the rest: the store is as full as it can be.
            await DisarmAsync();
        }

        if (_shape.Users > 0 && Token is null)
        {
            await SendAllAsync([new AuthUserAddRequest { Name = "root", Password = "root" }]);
            await SendAllAsync([new AuthUserGrantRoleRequest { User = "root", Role = "root" }]);
            await SendAllAsync([new AuthEnableRequest()]);
            await SignInAsync();
        }

        _filledBytes = await MetricAsync(_cluster.Members[0], "etcd_server_memory_index_bytes");
    }

    private async Task SignInAsync() => Token = (await Users.AuthenticateAsync(new() { Name = "root", Password = "root" }, cancellationToken: Cancel)).Token;

    private Task SendAllAsync(IEnumerable<IMessage> requests) =>
        Parallel.ForEachAsync(requests, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (request, _) => await RetryAsync(request.Descriptor.Name, async () =>
        {
            try
            {
                await SendAsync(request);
            }
            catch (RpcException e) when (IsRepeat(e))
            {
                // An earlier attempt or filling has done it.
            }

            return true;
        }));

    private Task SendAsync(IMessage message) => message switch
    {
        TxnRequest request => Kv.TxnAsync(request, Options).ResponseAsync,
        DeleteRangeRequest request => Kv.DeleteRangeAsync(request, Options).ResponseAsync,
        CompactionRequest request => Kv.CompactAsync(request, Options).ResponseAsync,
        LeaseGrantRequest request => Leases.LeaseGrantAsync(request, Options).ResponseAsync,
        LeaseRevokeRequest request => Leases.LeaseRevokeAsync(request, Options).ResponseAsync,
        AlarmRequest request => Admin.AlarmAsync(request, Options).ResponseAsync,
        AuthRoleAddRequest request => Users.RoleAddAsync(request, Options).ResponseAsync,
        AuthRoleGrantPermissionRequest request => Users.RoleGrantPermissionAsync(request, Options).ResponseAsync,
        AuthUserAddRequest request => Users.UserAddAsync(request, Options).ResponseAsync,
        AuthUserGrantRoleRequest request => Users.UserGrantRoleAsync(request, Options).ResponseAsync,
        _ => Users.AuthEnableAsync((AuthEnableRequest)message, Options).ResponseAsync,
    };

    private async Task<double> MetricAsync(ClusterMember member, string name)
    {
        string page = await RetryAsync("the metrics", () => _http.GetStringAsync(new Uri(member.Addresses.ClientUrl + "/metrics"), Cancel));
        return double.Parse(page.Split('\n').Single(line => line.StartsWith(name + " ", StringComparison.Ordinal))[name.Length..], CultureInfo.InvariantCulture);
    }

    /// <summary>Repeats what fails for the moment, as a client would. A member that has ended or run out of memory fails the test at once.</summary>
    private async Task<T> RetryAsync<T>(string what, Func<Task<T>> attempt)
    {
        long began = TimeProvider.System.GetTimestamp();
        T result = default!;
        Exception? failure = null;
        await UntilAsync(async () =>
        {
            try
            {
                result = await attempt();
                failure = null;
            }
            catch (RpcException e) when (e.Status.Detail is "etcdserver: invalid auth token" or "etcdserver: user name is empty" or "etcdserver: revision of auth store is old")
            {
                failure = await Record.ExceptionAsync(SignInAsync) ?? e;
            }
            catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable or StatusCode.Internal || e.Status.Detail == "etcdserver: too many requests")
            {
                failure = e;
            }
            catch (Exception e) when (e is TimeoutException or HttpRequestException)
            {
                failure = e;
            }

            RequireAlive();
            if (failure is not null && TimeProvider.System.GetElapsedTime(began) > TimeSpan.FromMinutes(1))
                Assert.Fail($"{Doing}: {what} was not served for a minute: {failure.Message}\n{_cluster.Logs()}");
            return failure is null;
        });
        return result;
    }

    private void RequireAlive()
    {
        if (_cluster.Members.FirstOrDefault(static m => !m.IsActive || m.Process.Lines.Any(static l => l.Contains("out of memory", StringComparison.Ordinal))) is { } member)
            Assert.Fail($"{Doing}: {member.Name} has ended or run out of memory\n{string.Join('\n', member.Process.Lines.TakeLast(15))}");
    }
}
