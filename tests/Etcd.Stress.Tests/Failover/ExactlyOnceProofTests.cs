using System.Globalization;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Stress.Tests.Failover;

/// <summary>Goal: an application without retry code does not notice the loss of the leader. Method: processes with default flags.</summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
public sealed class ExactlyOnceProofTests
{
    private const int KillsPerPause = 4;

    private static readonly int Kills = Environment.GetEnvironmentVariable("ETCD_PROOF_KILLS") is { Length: > 0 } kills
        ? int.Parse(kills, CultureInfo.InvariantCulture)
        : ProofSize.Of(8, 200);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_put_succeeds_and_is_applied_once_while_leaders_die_and_hang()
    {
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, MemberAddresses.OnLoopback(3));
        await cluster.StartAsync(Token);
        await using var writers = new SdkWriters(cluster);
        var faults = new ProcessFaults(cluster, writers);
        ulong firstTerm = await cluster.WaitForTermAsync(Token);

        for (int kill = 1; kill <= Kills; kill++)
        {
            await faults.KillAsync(await cluster.WaitForLeaderAsync(Token));
            if (kill % KillsPerPause == 0)
                await faults.PauseAsync(await cluster.WaitForLeaderAsync(Token));
            writers.AssertNoneFailed();
        }

        long version = await writers.VerifyAsync();
        writers.AssertNoneFailed();
        Assert.Equal(writers.Calls, version);
        ulong terms = await cluster.WaitForTermAsync(Token) - firstTerm;
        string summary = $"{Kills} kills, {Kills / KillsPerPause} pauses, {terms} terms, {version} puts";
        TestContext.Current.TestOutputHelper!.WriteLine(summary);
        Assert.True(terms >= (ulong)(Kills + (Kills / KillsPerPause)), $"Some faults deposed no leader: {summary}");
    }
}
