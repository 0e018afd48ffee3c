using Etcd.Protocol.Errors;
using Etcd.Protocol.V3Lockpb;
using Etcd.Server.Api.Concurrency;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Clusters;

/// <summary>
/// Goal: a lock is one in the whole cluster, and who waits for it outlives the end of the leader. Method: whole members in this process;
/// the services of two of them.
/// </summary>
[Collection(nameof(ClusterTests))]
public sealed class ClusterLockTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_waiter_on_another_member_gets_the_lock_after_the_leader_has_gone()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        RunningMember[] others = [.. cluster.Running.Values.Where(m => m != leader)];
        LeaseId first = await others[0].GrantAsync(600);
        LeaseId second = await others[1].GrantAsync(600);
        LockResponse held = await Lock(others[0], first);

        Task<LockResponse> waiting = Lock(others[1], second);
        await UntilAsync(() => InLine(others[0]) == 2 && InLine(others[1]) == 2, "two in line");
        await cluster.KillAsync(leader.Name);
        Assert.False(waiting.IsCompleted);
        await UntilAsync(async () =>
        {
            try
            {
                await new LockService(others[0].Member.Api).Unlock(new UnlockRequest { Key = held.Key }, new TestCall(Cancel));
                return true;
            }
            catch (RpcException)
            {
                return false;
            }
        }, "the lock to be free");

        LockResponse next = await waiting.WaitAsync(Patience, Cancel);
        Assert.NotEqual(held.Key, next.Key);
        Assert.Equal(1, InLine(others[1]));
    }

    [Fact]
    public async Task A_waiter_that_cannot_be_removed_is_logged_with_its_lease()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        RunningMember member = await cluster.WaitForLeaderAsync();
        await Lock(member, await member.GrantAsync(600));
        LeaseId lease = await member.GrantAsync(600);
        var log = new FakeLogger();
        var service = new LockService(member.Member.Api with { Proposals = new NoCleanup(member.Member.Api.Proposals), Logger = log });
        using var givenUp = new CancellationTokenSource();

        Task waiting = service.Lock(new LockRequest { Name = ByteString.CopyFromUtf8("l"), Lease = lease.Value }, new TestCall(givenUp.Token));
        await UntilAsync(() => InLine(member) == 2, "two in line");
        await givenUp.CancelAsync();
        await UntilAsync(() => waiting.IsCompleted, "the call to end");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);

        Assert.Equal(2, InLine(member));
        Assert.Equal(lease.ToString(), Assert.Single(log.Collector.GetSnapshot()).GetStructuredStateValue("leaseId"));
    }

    private static Task<LockResponse> Lock(RunningMember member, LeaseId lease) => new LockService(member.Member.Api).Lock(
        new LockRequest { Name = ByteString.CopyFromUtf8("l"), Lease = lease.Value }, new TestCall(Cancel));

    private static int InLine(RunningMember member)
    {
        var result = new RangeResult();
        member.Member.Store.Range(new RangeQuery { Key = "l/"u8, RangeEnd = "l0"u8 }, result);
        return result.Kvs.Length;
    }

    private sealed class NoCleanup(IProposals node) : IProposals
    {
        public bool TakesRetryableWrites => node.TakesRetryableWrites;

        public Task<ApplyOutcome> ProposeAsync(RaftCommand command) =>
            command.IsCleanup ? Task.FromException<ApplyOutcome>(EtcdErrors.NoLeader.ToException()) : node.ProposeAsync(command);

        public ApplyOutcome? FindPreviousOutcome(RaftCommand attempt, string user) => node.FindPreviousOutcome(attempt, user);
    }
}
