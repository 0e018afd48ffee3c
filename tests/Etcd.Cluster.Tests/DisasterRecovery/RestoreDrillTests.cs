using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>Goal: a copy that keeps production's --archive harms neither production nor its backup. Method: a member and its copy, as processes.</summary>
[Collection(ClusterQueues.Recoveries)]
public sealed class RestoreDrillTests : IAsyncLifetime
{
    private readonly Deployment _production = new();
    private readonly Deployment _drill = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _production.Volume(0) + ".archive";

    public async ValueTask InitializeAsync()
    {
        foreach (Deployment deployment in (Deployment[])[_production, _drill])
            deployment.Flags = ["--auto-bootstrap", "--auto-restore", $"--archive={Archive}", deployment.ListOf(1)];

        await _production.StartAsync(0);
        await _production.PutAsync(0, "early", 3);
        await _production.UntilArchivedAsync(0);
        await _production.StopAsync(0);
        Deployment.Copy(_production.Volume(0), _drill.Volume(0));
        await _production.StartAsync(0);
        await _production.PutAsync(0, "late", 5);
        await _production.StopAsync(0);
    }

    public async ValueTask DisposeAsync()
    {
        await _drill.DisposeAsync();
        await _production.DisposeAsync();
    }

    [Fact]
    public async Task A_copy_that_starts_beside_production_serves_and_alerts_and_writes_nothing_to_the_archive()
    {
        await _production.StartAsync(0);
        string[] timelines = Directory.GetDirectories(Archive);

        await _drill.StartAsync(0);
        await _drill.PutAsync(0, "drill", 2);
        await _drill[0].WaitForLineAsync("another cluster is writing timeline", Cancel);

        Assert.Contains("archive-conflict", (await _drill.DiagnoseAsync()).Codes);
        await _drill.StopAsync(0);
        Assert.Equal(timelines, Directory.GetDirectories(Archive));
        await RequireProductionAsync();
    }

    [Fact]
    public async Task A_drill_recovers_nothing_into_an_archive_that_production_writes_and_elsewhere_does_not_become_its_successor()
    {
        _drill.Launch(0);
        await _drill.UntilStateAsync(0, "rolled_back");
        await _production.StartAsync(0);

        CommandResult refused = await _drill.RecoverAsync("--without-archive", "--yes");

        Assert.True(refused.ExitCode == 1 && refused.Output.Contains("their own --archive", StringComparison.Ordinal), refused.ToString());

        // Production is down now, so the command cannot see it.
        await _production.StopAsync(0);
        await _drill.RequireRecoveryAsync("--without-archive");
        await _drill.PutAsync(0, "drill", 2);
        await _drill[0].WaitForLineAsync("archived a full state", Cancel);
        Assert.Empty(Directory.GetFiles(Archive, "recovery-*", SearchOption.AllDirectories));
        await _production.StartAsync(0);
        await RequireProductionAsync();
    }

    /// <summary>Production has its own data after a restart, and after it has lost its volume.</summary>
    private async Task RequireProductionAsync()
    {
        foreach (bool losesVolume in (bool[])[false, true])
        {
            await _production.StopAsync(0);
            if (losesVolume)
                _production.DeleteVolumes(0);

            await _production.StartAsync(0);
            Assert.Equal((5, 0), (await _production.CountAsync(0, "late"), await _production.CountAsync(0, "drill")));
        }
    }
}
