using Etcd.Protocol.Errors;
using Etcd.Server.Api.Kv;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using static Etcd.Server.Tests.Auth.AuthHost;

namespace Etcd.Server.Tests.Clusters;

/// <summary>Goal: a member that lags or restarts neither denies what was just granted nor accepts what was just revoked.</summary>
public sealed class LaggingAuthTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("simple")]
    [InlineData("jwt")]
    public async Task A_follower_catches_up_before_it_decides(string tokens)
    {
        using var folder = new TempFolder();
        string flag = Tokens(tokens, folder);
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(
            3, o => o with { InitialRootPassword = new Secret("pw"), BcryptCost = 4, AuthToken = flag });
        await Task.WhenAll(cluster.Running.Values.Select(static m => m.Member.Serving)).WaitAsync(Patience, Cancel);
        (RunningMember leader, RunningMember follower) = (await cluster.WaitForLeaderAsync(), await cluster.WaitForFollowerAsync());
        await leader.Auth.UserAdd(new() { Name = "alice", Password = "pw" }, TestCall.With(await leader.SignInAsync("root", "pw")));
        (string? root, string? alice) = (await follower.SignInAsync("root", "pw"), await follower.SignInAsync("alice", "pw"));
        LeaseId lease = await leader.GrantAsync(1000);
        await PutAsync(follower, "first", root, lease);

        // While its lease's keys are being read, the follower cannot apply a put that adds one.
        using var released = new ManualResetEventSlim();
        TaskCompletionSource reading = TaskSource.New();
        Task held = LongRunningWork.RunAsync(() => follower.Member.Leases.FirstOfKeys(lease, _ =>
        {
            reading.SetResult();
            return $"{released.Wait(Patience)}";
        }), Cancel);
        await reading.Task;
        await PutAsync(leader, "second", root, lease);
        await leader.Auth.UserGrantRole(new() { User = "alice", Role = "root" }, TestCall.With(root));
        await leader.Auth.UserChangePassword(new() { Name = "root", Password = "new" }, TestCall.With(root));
        alice = tokens == "jwt" ? await leader.SignInAsync("alice", "pw") : alice;
        Assert.False(follower.Member.Api.Auth.Current.HasRole("alice", "root"));
        Task granted = PutAsync(follower, "k", alice);
        Task[] revoked =
        [
            follower.Auth.UserChangePassword(new() { Name = "root", Password = "pw" }, TestCall.With(root)),
            follower.Auth.AuthDisable(new(), TestCall.With(root)),
            follower.Cluster.MemberRemove(new() { ID = leader.Member.MemberId.Value }, TestCall.With(root)),
        ];
        released.Set();

        await Task.WhenAll([held, granted, .. revoked.Select(static call => FailsAsync(EtcdErrors.InvalidAuthToken, call))]);

        await cluster.KillAsync(follower.Name);
        follower = await cluster.StartAsync(follower.Name);
        await follower.StartedAsync();
        await FailsAsync(EtcdErrors.InvalidAuthToken, follower.Auth.AuthDisable(new(), TestCall.With(root)));
    }

    private static Task<ApplyOutcome> PutAsync(RunningMember member, string key, string? token, LeaseId lease = default) =>
        new KvService(member.Member.Api).Put(RaftCommand.Create(RaftCommandKind.Put, Put(key, lease: lease.Value).ToByteArray()), TestCall.With(token));
}
