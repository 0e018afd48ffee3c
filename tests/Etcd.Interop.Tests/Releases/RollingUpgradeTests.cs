using Etcd.Client;
using Etcd.Interop.Tests.Clusters;
using Etcd.Interop.Tests.Migration;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Releases;

/// <summary>
/// Goal: a cluster of 0.2.0 with the chart's flags upgrades and rolls back without losing a write, a member or its timeline. Method: rolling
/// restarts under writers.
/// </summary>
[Collection(Alone.Name)]
[Trait("Category", "Slow")]
[Needs("git")]
public sealed class RollingUpgradeTests(Release020 release) : IClassFixture<Release020>
{
    [Fact]
    public async Task A_cluster_with_an_archive_upgrades_rolls_back_and_upgrades_again_under_writers()
    {
        ServerProgram old = await release.GetAsync();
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
}
