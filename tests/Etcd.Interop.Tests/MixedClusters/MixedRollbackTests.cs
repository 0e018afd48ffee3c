using Etcd.Client;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Interop.Tests.MixedClusters;

/// <summary>
/// Goal: members of etcd 3.5 apply rollbacks and skip the times in the log, and a time that nobody can know is not guessed. Method: three members of this
/// project and a learner of etcd that is promoted.
/// </summary>
[Collection(ClusterQueues.Main)]
[Needs("etcd")]
public sealed class MixedRollbackTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_of_etcd_take_part_in_rollbacks_and_their_own_requests_have_no_time()
    {
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(4);
        await using var cluster = ServerCluster.Create(
            ServerProgram.Ours, [.. places.Take(3)], "--unsafe-no-fsync", "--strict-reconfig-check=false", "--claimed-version=3.5");
        ClusterMember leader = await cluster.StartAsync(Token);
        // A member of etcd joins only a cluster that has agreed on its version.
        await cluster.WaitForVersionAsync(Token);
        await using var ours = new EtcdClient(leader.Addresses.ClientUrl);
        await ours.Kv.PutAsync("k", "old", cancellationToken: Token);
        ulong added = await cluster.AddMemberAsync(leader, places[3].PeerUrl, isLearner: true, Token);
        ClusterMember etcd = cluster.Add(places[3], ServerProgram.Real);
        etcd.Flags = ["--unsafe-no-fsync", "--strict-reconfig-check=false"];
        await etcd.StartAsync(Token);
        await cluster.WaitUntilLevelAsync(Token);
        await cluster.WaitUntilAsync("the learner to be promoted", async () =>
        {
            try
            {
                await ours.Cluster.PromoteMemberAsync(added, cancellationToken: Token);
                return true;
            }
            catch (EtcdException)
            {
                return (await ours.Cluster.ListMembersAsync(cancellationToken: Token)).Any(m => m.Id == added && !m.IsLearner);
            }
        }, Token);
        await cluster.WaitUntilKnownAsync(etcd, cluster.Members, Token);
        await using var theirs = new EtcdClient(etcd.Addresses.ClientUrl);

        long then = (await ours.Kv.PutAsync("k", "older", cancellationToken: Token)).Revision;
        DateTimeOffset sure = await NextSecondAsync();
        Assert.Equal(then, await ours.Kv.FindRevisionAsync(EtcdPointInTime.At(sure), cancellationToken: Token));
        // Two writes after that second, of which one has a time.
        await ours.Kv.PutAsync("other", "", cancellationToken: Token);
        await theirs.Kv.PutAsync("k", "newer", cancellationToken: Token);
        DateTimeOffset unsure = await NextSecondAsync();
        long last = (await ours.Kv.PutAsync("k", "newest", cancellationToken: Token)).Revision;
        DateTimeOffset sureAgain = await NextSecondAsync();

        Assert.Equal(then, await ours.Kv.FindRevisionAsync(EtcdPointInTime.At(sure), cancellationToken: Token));
        EtcdException e = await Assert.ThrowsAsync<EtcdException>(async () => await ours.Kv.FindRevisionAsync(EtcdPointInTime.At(unsure), cancellationToken: Token));
        Assert.Contains($"one from {then + 1} to {then + 2};", e.Message, StringComparison.Ordinal);
        Assert.Equal(last, await ours.Kv.FindRevisionAsync(EtcdPointInTime.At(sureAgain), cancellationToken: Token));

        // A rollback through the member of etcd.
        await theirs.RollbackAsync(EtcdRange.All, EtcdPointInTime.AtRevision(then), cancellationToken: Token);
        Assert.Equal("older", (await ours.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());
        await ours.RollbackAsync(EtcdRange.All, EtcdPointInTime.AtRevision(last), cancellationToken: Token);
        Assert.Equal("newest", (await theirs.Kv.GetAsync("k", cancellationToken: Token))!.Value.ToString());
        await MemberContents.RequireEqualAsync(cluster, Token);
    }

    /// <summary>Waits until the clock shows another second.</summary>
    private static async Task<DateTimeOffset> NextSecondAsync()
    {
        long before = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        await UntilAsync(() => DateTimeOffset.UtcNow.ToUnixTimeSeconds() > before);
        return DateTimeOffset.FromUnixTimeSeconds(before + 1);
    }
}
