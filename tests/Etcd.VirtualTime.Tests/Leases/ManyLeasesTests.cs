using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit;
using Grpc.Core;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.VirtualTime.Tests.Leases;

/// <summary>Goal: neither renewals nor expiry cost a round trip for each lease. Method: three members that are far apart.</summary>
public sealed class ManyLeasesTests : ClientSuite
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private VirtualMember[] _members = [];

    protected override string Url => string.Join(',', _members.Select(static member => member.Url));

    private VirtualMember Leader => _members.Single(static member => member.IsLeader);

    public override async ValueTask InitializeAsync()
    {
        await base.InitializeAsync();
        _members = await World.StartClusterAsync(3);
        World.PeerLatency = TimeSpan.FromMilliseconds(25);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_stream_keeps_many_sessions(bool atLeader)
    {
        EtcdClient client = NewClient(_members.First(member => member.IsLeader == atLeader).Url);
        EtcdSession[] sessions = await OpenAsync(client, 500);

        await World.PassAsync(2 * TimeToLive);

        await AssertAliveAsync(client, sessions);
    }

    [Fact]
    public async Task Sessions_that_are_due_at_about_the_same_time_are_renewed_together()
    {
        EtcdClient client = NewClient(Leader.Url);
        List<EtcdSession> sessions = [];
        while (sessions.Count < 4)
            sessions.Add(await client.Leases.CreateSessionAsync(TimeToLive, Token));
        Assert.Distinct(sessions.Select(static session => session.Remaining));

        await World.PassAsync(TimeToLive / 2);

        Assert.Single(sessions.Select(static session => session.Remaining).Distinct());
    }

    [Fact]
    public async Task Many_sessions_outlive_the_leader()
    {
        EtcdClient client = NewClient();
        EtcdSession[] sessions = await OpenAsync(client, 500);
        await World.PassAsync(TimeToLive / 3);

        await Leader.KillAsync();
        await World.PassAsync(2 * TimeToLive);

        await AssertAliveAsync(client, sessions);
    }

    [Fact]
    public async Task Revoked_leases_do_not_hold_up_the_others_on_their_stream()
    {
        EtcdClient client = NewClient(_members.First(static member => !member.IsLeader).Url);
        EtcdSession[] sessions = await OpenAsync(client, 500);
        EtcdSession[] revoked = [.. sessions.Where(static (_, i) => i % 2 == 0)];
        await Task.WhenAll(revoked.Select(session => client.Leases.RevokeAsync(session.LeaseId, null, Token).AsTask()));

        await World.PassAsync(TimeToLive / 2);
        Assert.All(revoked, static session => Assert.True(session.IsLost));

        await World.PassAsync(TimeToLive);
        await AssertAliveAsync(client, [.. sessions.Except(revoked)]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_stream_responds_in_order_up_to_a_lease_that_its_user_may_not_renew(bool atLeader)
    {
        EtcdClient admin = NewClient();
        long own = (await admin.Leases.GrantAsync(TimeSpan.FromSeconds(60), null, Token)).Id.Value;
        EtcdLeaseId foreign = (await admin.Leases.GrantAsync(TimeSpan.FromSeconds(70), null, Token)).Id;
        await admin.Kv.PutAsync("secret", "", new EtcdPutOptions { Lease = foreign }, Token);
        await admin.Auth.AddUserAsync("root", "p", null, Token);
        await admin.Auth.GrantRoleAsync("root", "root", null, Token);
        await admin.Auth.AddUserAsync("app", "p", null, Token);
        await admin.Auth.EnableAsync(null, Token);
        EtcdClient client = NewClient($"Endpoints={_members.First(member => member.IsLeader == atLeader).Url};Username=app;Password=p");
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            new Lease.LeaseClient(client.CreateCallInvoker()).LeaseKeepAlive(cancellationToken: Token);

        foreach (long id in new[] { own, own, 404, own, foreign.Value, own })
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id }, Token);

        List<(long, long)> responses = [];
        EtcdAuthException denied = await Assert.ThrowsAsync<EtcdAuthException>(async () =>
        {
            await foreach (LeaseKeepAliveResponse response in call.ResponseStream.ReadAllAsync(Token))
                responses.Add((response.ID, response.TTL));
        });
        Assert.Equal(StatusCode.PermissionDenied, denied.Code);
        Assert.Equal([(own, 60), (own, 60), (404, 0), (own, 60)], responses);
    }

    [Fact]
    public async Task Leases_that_their_user_may_no_longer_renew_take_no_others_with_them()
    {
        EtcdClient admin = NewClient();
        await admin.Auth.AddRoleAsync("app", null, Token);
        foreach (string user in (string[])["root", "app"])
        {
            await admin.Auth.AddUserAsync(user, "p", null, Token);
            await admin.Auth.GrantRoleAsync(user, user, null, Token);
        }

        await admin.Auth.EnableAsync(null, Token);
        EtcdClient root = NewClient($"Endpoints={Url};Username=root;Password=p");
        var logged = new FakeLogCollector();
        EtcdClient client = Keep(new EtcdClient(new() { Endpoints = { Leader.Url }, Username = "app", Password = "p", TimeProvider = Time }, logged.Factory));
        EtcdSession[] sessions = await OpenAsync(client, 200);
        EtcdSession[] denied = [.. sessions[..30], sessions[50], sessions[150]];
        await Task.WhenAll(denied.Select(one => root.Kv.PutAsync($"secret/{one.LeaseId}", "", new EtcdPutOptions { Lease = one.LeaseId }, Token).AsTask()));

        await World.PassAsync(2 * TimeToLive);

        Assert.All(denied, static session => Assert.True(session.IsLost));
        Assert.Equal(denied.Length, logged.Warnings.Count(static warning => warning.Contains("permission to renew", StringComparison.Ordinal)));
        await AssertAliveAsync(root, [.. sessions.Except(denied)]);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Renewals_of_many_long_leases_reset_their_checkpoints_for_the_next_leader()
    {
        EtcdClient client = NewClient();
        var hour = TimeSpan.FromHours(1);
        EtcdLeaseGrant[] leases = await Task.WhenAll(Enumerable.Range(0, 1100).Select(_ => client.Leases.GrantAsync(hour, null, Token).AsTask()));
        await World.PassAsync(TimeSpan.FromMinutes(6));
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            new Lease.LeaseClient(client.CreateCallInvoker()).LeaseKeepAlive(cancellationToken: Token);
        foreach (EtcdLeaseGrant lease in leases)
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease.Id.Value }, Token);
        await call.RequestStream.CompleteAsync();
        Assert.Equal(leases.Length, await call.ResponseStream.ReadAllAsync(Token).CountAsync(Token));

        await Leader.KillAsync();

        EtcdLeaseInfo?[] found = await Task.WhenAll(leases.Select(lease => client.Leases.TimeToLiveAsync(lease.Id, false, null, Token).AsTask()));
        Assert.All(found, lease => Assert.True(lease?.Remaining > hour - TimeSpan.FromMinutes(1)));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(25)]
    public async Task A_lease_expires_within_a_second_after_many_others(int latencyMilliseconds)
    {
        World.PeerLatency = TimeSpan.FromMilliseconds(latencyMilliseconds);
        EtcdClient client = NewClient(Leader.Url);
        await Parallel.ForAsync(
            0, 3000, new ParallelOptions { MaxDegreeOfParallelism = 1000 }, async (_, _) => await client.Leases.GrantAsync(TimeToLive, null, Token));
        await client.PutWithTtlAsync(Prefix, "last", TimeToLive, null, Token);

        await World.PassAsync(TimeToLive + TimeSpan.FromSeconds(1));

        Assert.Null(await client.Kv.GetAsync(Prefix, new EtcdGetOptions { Serializable = true }, Token));
        Assert.Empty(await client.Leases.ListAsync(null, Token));
    }

    private static Task<EtcdSession[]> OpenAsync(EtcdClient client, int count) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(_ => client.Leases.CreateSessionAsync(TimeToLive, Token).AsTask()));

    private static async Task AssertAliveAsync(EtcdClient client, EtcdSession[] sessions)
    {
        Assert.Equal(0, sessions.Count(static session => session.IsLost));
        Assert.Equal(sessions.Select(static session => session.LeaseId).ToHashSet(), (await client.Leases.ListAsync(null, Token)).ToHashSet());
    }
}
