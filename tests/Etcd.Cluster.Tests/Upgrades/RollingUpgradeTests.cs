using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

/// <summary>
/// Goal: a cluster of 0.2.0 or 0.3.0 with the chart's flags upgrades and rolls back without losing a write, a member or its timeline. Method: rolling
/// restarts under writers.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("git")]
public sealed class RollingUpgradeTests(Release020 release020, Release030 release030) : IClassFixture<Release020>, IClassFixture<Release030>
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    public async Task A_cluster_with_an_archive_upgrades_rolls_back_and_upgrades_again_under_writers(string release)
    {
        ServerProgram old = await (release == "0.2.0" ? release020.GetAsync() : release030.GetAsync());
        await using var cluster = new Deployment();
        string archive = cluster.Volume(0) + ".archive";
        cluster.Flags = ["--auto-bootstrap", "--auto-restore", $"--archive={archive}"];
        Array.Fill(cluster.Programs, old);
        await cluster.StartAsync(Deployment.All);
        ulong[] ids = await IdsAsync();
        await using var client = new EtcdClient($"Endpoints={string.Join(',', Deployment.All.Select(cluster.ClientUrl))}");

        await using (var writers = new KeyWriters(client))
        {
            foreach (ServerProgram program in new[] { ServerProgram.Ours, old, ServerProgram.Ours })
            {
                foreach (int member in Deployment.All)
                {
                    int goal = writers.Acknowledged + 50;
                    await cluster.WaitUntilAsync("more writes", () => new(writers.Acknowledged >= goal));
                    await cluster.StopAsync(member);
                    cluster.Programs[member] = program;
                    await cluster.StartAsync(member);
                    await using EtcdClient restarted = cluster.Connect(member);
                    await writers.VerifyAsync(restarted);
                }
            }
        }

        Assert.Equal(ids, await IdsAsync());
        await cluster.StopAsync(Deployment.All);
        Assert.Single(Directory.GetDirectories(archive));
        await UtlProgram.RunAsync("archive", "verify", archive);

        async Task<ulong[]> IdsAsync() => [.. (await cluster.MembersAsync(0)).Members.Select(static m => m.ID).Order()];
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_step_clears_the_verdicts_that_a_foreign_member_caused_in_0_3_0(bool isAuto)
    {
        await using var cluster = new Deployment();
        Array.Fill(cluster.Programs, await release030.GetAsync());
        await cluster.StartAsync(Deployment.All);
        await cluster.PutAsync(1, "old", 3);
        await cluster.RecoverOnceAsync();
        await cluster.KillAsync(Deployment.All);
        cluster.SaveVolumes(1);
        cluster.DeleteVolumes(Deployment.All);
        await cluster.StartAsync(Deployment.All);
        await cluster.PutAsync(0, "new", 5);

        // Without --auto-bootstrap, that release does not also replace the healthy members' data.
        await cluster.KillAsync(Deployment.All);
        cluster.RestoreVolumes(1);
        cluster.Flags = [];
        await Task.WhenAll(
            Deployment.All.Select(i => cluster.Launch(i)).Where(static (_, i) => i != 1).Select(static p => p.WaitForExitAsync(Cancel)).ToArray());
        await cluster.KillAsync(Deployment.All);
        Array.Fill(cluster.Programs, ServerProgram.Ours);

        if (isAuto)
        {
            cluster.Flags = ["--auto-bootstrap"];
            Array.ForEach(Deployment.All, i => cluster.Launch(i));
            await Task.WhenAll(
                cluster.UntilStateAsync(0, "removed"), cluster.UntilStateAsync(2, "removed"), cluster.UntilMetricAsync(1, "etcd_server_has_leader 0"));
            Assert.Contains("no source is known to have all", (await cluster.RecoverAsync("--yes")).Output, StringComparison.Ordinal);
            await cluster.RequireRecoveryAsync("--keep=m0");
            await cluster.UntilReadyAsync(Deployment.All);
        }
        else
        {
            cluster.Launch(0, "--force-new-cluster");
        }

        Assert.Equal((0, 5), (await cluster.CountAsync(0, "old"), await cluster.CountAsync(0, "new")));
    }
}
