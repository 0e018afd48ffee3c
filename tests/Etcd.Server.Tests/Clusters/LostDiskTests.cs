using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Primitives;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Clusters;

/// <summary>
/// Goal: a member that has lost its data never votes under its old id, so that no acknowledged write is lost, and is replaced if it may be. Method: whole
/// members in this process, whose folders are deleted between two starts. The simulator tries it under faults.
/// </summary>
[Collection(nameof(ClusterTests))]
[Trait("Category", "CI")]
public sealed class LostDiskTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("new")]
    [InlineData("existing")]
    public async Task A_member_without_its_data_refuses_to_start_and_says_what_to_do(string state)
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember lost = await cluster.WaitForFollowerAsync();
        await cluster.LoseAsync(lost.Name);
        string error = (await Assert.ThrowsAsync<ClusterStartException>(
            () => cluster.StartAsync(lost.Name, state == "new" ? InitialClusterState.New : InitialClusterState.Existing))).Message;
        Assert.StartsWith($"member {lost.Member.MemberId} has already been bootstrapped", error, StringComparison.Ordinal);
        Assert.Contains($"etcdctl member remove {lost.Member.MemberId}, then etcdctl member add {lost.Name} --peer-urls=http://127.0.0.1:", error, StringComparison.Ordinal);
        Assert.EndsWith("With --rejoin-after-data-loss, the others do that", error, StringComparison.Ordinal);
    }

    /// <summary>As in an AppHost: nobody runs who could say that the member is known.</summary>
    [Fact]
    public async Task A_member_without_its_data_is_replaced_while_all_start_together()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3, static o => o with { RejoinAfterDataLoss = true });
        await cluster["m1"].PutAsync("k", "v");
        MemberId old = cluster["m3"].Member.MemberId;
        await cluster.KillAsync("m1");
        await cluster.KillAsync("m2");
        await cluster.LoseAsync("m3");
        RunningMember[] members = await Task.WhenAll(cluster.StartAsync("m1"), cluster.StartAsync("m2"), cluster.StartAsync("m3"));
        await members[2].StartedAsync();
        await UntilAsync(() => members.All(m => m.Member.Members is { Count: 3 } all && !all.Any(a => a.IsLearner)), "the new member to vote");
        Assert.NotEqual(old, members[2].Member.MemberId);
        Assert.DoesNotContain(old, members[0].Member.Members.Select(m => m.Id));
        Assert.Equal("v", await members[2].GetAsync("k"));

        // The same folder, with the same flags, is now the new member.
        await cluster.KillAsync("m3");
        Assert.Equal(members[2].Member.MemberId, (await cluster.StartAsync("m3")).Member.MemberId);

        // Its id in the flags is that of the member that was removed.
        await cluster.LoseAsync("m3");
        RunningMember again = await cluster.StartAsync("m3");
        await again.StartedAsync();
        await UntilAsync(() => !again.Member.IsLearner && again.Member.Members.Count == 3, "it to vote again");
        Assert.Equal("v", await again.GetAsync("k"));
    }

    /// <summary>An operator's decision is not undone.</summary>
    [Fact]
    public async Task A_member_that_an_operator_removed_does_not_come_back_by_itself()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3, static o => o with { RejoinAfterDataLoss = true });
        RunningMember removed = await cluster.WaitForFollowerAsync();
        RunningMember leader = await cluster.WaitForLeaderAsync();
        await leader.Cluster.MemberRemove(new Protocol.Etcdserverpb.MemberRemoveRequest { ID = removed.Member.MemberId.Value }, new TestCall(Cancel));
        await cluster.LoseAsync(removed.Name);
        string error = (await Assert.ThrowsAsync<ClusterStartException>(() => cluster.StartAsync(removed.Name))).Message;
        Assert.EndsWith($"cannot do that: member {removed.Member.MemberId} was removed from the cluster", error, StringComparison.Ordinal);
        Assert.Equal(2, leader.Member.Members.Count);
    }

    /// <summary>Of two, the remaining one is not a majority, and may be the one that lacks writes.</summary>
    [Fact]
    public async Task Member_of_a_two_member_cluster_is_not_replaced()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(2, static o => o with { RejoinAfterDataLoss = true });
        await cluster.LoseAsync("m2");
        await UntilAsync(() => cluster["m1"].Member.Leader.IsNone, "the other one to notice");
        var log = new FakeLogCollector();
        cluster.Log = log.Factory.CreateLogger("m2");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        Task<RunningMember> lost = cluster.StartAsync("m2", cancellation: stop.Token);
        await UntilAsync(() => log.GetSnapshot().Any(static r =>
            r.GetStructuredStateValue("errors")?.Contains("of two members, the remaining one is not a majority", StringComparison.Ordinal) == true), "the reason");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => lost);
    }
}
