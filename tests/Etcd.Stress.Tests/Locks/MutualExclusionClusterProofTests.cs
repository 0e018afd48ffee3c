using Etcd.Client;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Stress.Tests.Locks;

/// <summary>The same as <see cref="MutualExclusionProofTests"/> on a cluster whose leader is killed again and again.</summary>
[Trait("Category", "Slow")]
[Collection(SerialCollection.Name)]
public sealed class MutualExclusionClusterProofTests : MutualExclusionProof
{
    private const int TermsBetweenKills = 2;

    private static readonly int Terms = ProofSize.Of(4, 150);
    private static readonly int Kills = ProofSize.Of(1, 20);

    private string _url = "";

    protected override string Url => _url;

    /// <summary>A lock and an election at a time; each contender has a way of its own to each of the three members.</summary>
    [Fact]
    public async Task Mutual_exclusion_holds_while_leaders_are_killed()
    {
        await using var cluster = ServerCluster.Create(
            ServerProgram.Tested, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--heartbeat-interval=50", "--election-timeout=500");
        await cluster.StartAsync(Token);
        string[] urls = [.. cluster.Members.Select(member => member.Addresses.ClientUrl)];
        _url = string.Join(',', urls);
        EtcdClient direct = NewClient(configure: options => options.Timeout = TimeSpan.FromSeconds(5));
        LockContentionScenario[] contests = [new("lock", true, Terms, direct), new("election", false, Terms, direct)];
        using CancellationTokenSource longest = Longest();

        var contending = Task.WhenAll(contests.Select(contentionScenario => contentionScenario.RunAsync(Ways(3, urls), longest.Token)));
        int kills = 0;
        while (!contending.IsCompleted)
        {
            int due = (kills + 1) * TermsBetweenKills;
            await UntilAsync(() => contending.IsCompleted || contests.Sum(contentionScenario => contentionScenario.Terms) >= due);
            if (!contending.IsCompleted)
            {
                await ReplaceLeaderAsync(cluster, longest.Token);
                kills++;
            }
        }

        await contending;
        TestContext.Current.SendDiagnosticMessage($"{kills} leaders killed; {string.Join("; ", (object[])contests)}");
        Assert.All(contests, contentionScenario => contentionScenario.RequireSound());
        Assert.True(kills >= Kills, $"{kills} leaders were killed");
    }

    private static async Task ReplaceLeaderAsync(ServerCluster cluster, CancellationToken cancellation)
    {
        ClusterMember leader = await cluster.WaitForLeaderAsync(cancellation);
        await leader.KillAsync(cancellation);
        await cluster.WaitForLeaderAsync(cancellation);
        await leader.StartAsync(cancellation);
    }
}
