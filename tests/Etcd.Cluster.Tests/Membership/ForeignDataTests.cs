namespace Etcd.Cluster.Tests.Membership;

/// <summary>
/// Goal: data with the same IDs, but from another installation or a snapshot, stops no healthy member and is never replaced. Method: processes
/// in a deployment that has been recovered or has grown, so that its members know those IDs.
/// </summary>
[Collection(ClusterQueues.Recoveries)]
public sealed class ForeignDataTests : IAsyncDisposable
{
    private readonly Deployment _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_volume_of_an_earlier_installation_stops_only_itself()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(1, "old", 3);
        await _cluster.RecoverOnceAsync();
        await _cluster.KillAsync(Deployment.All);
        _cluster.SaveVolumes(1);
        _cluster.DeleteVolumes(Deployment.All);
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(0, "new", 5);

        // With and without --auto-bootstrap.
        foreach (string[] flags in (string[][])[[], ["--auto-bootstrap"]])
        {
            await _cluster.KillAsync(Deployment.All);
            _cluster.RestoreVolumes(1);
            _cluster.Flags = flags;
            await _cluster.StartAsync(0, 2);
            _cluster.Launch(1);
            await _cluster[1].WaitForLineAsync("The members that serve have revision 6", Cancel);
            Assert.Equal((0, 5), (await _cluster.CountAsync(0, "old"), await _cluster.CountAsync(2, "new")));
        }

        await _cluster.KillAsync(1);
        _cluster.DeleteVolumes(1);
        await _cluster.StartAsync(1);
        Assert.Equal(5, await _cluster.CountAsync(1, "new"));
        Assert.All(Deployment.All, i => Assert.Single(Directory.GetDirectories(_cluster.Volume(i))));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_on_each_host_in_turn_takes_effect(bool wasRecovered)
    {
        string snapshot = await SaveAndWriteMoreAsync(wasRecovered);

        await RestoreAsync(0, snapshot);
        await _cluster.UntilStateAsync(0, "diverged");
        Assert.Contains("wrong-history", (await _cluster.DiagnoseAsync()).Codes);
        Assert.Equal(5, await _cluster.CountAsync(1, "late"));
        await RestoreAsync(1, snapshot);
        await _cluster.UntilReadyAsync(0, 1);

        // The third has the highest log index, but the two that serve are the truth.
        await _cluster[2].WaitForLineAsync("The members that serve have revision 4", Cancel);
        Report report = await _cluster.DiagnoseAsync();
        Assert.StartsWith("2 of 3 voters are healthy", report.Summary("no-failure-tolerance"), StringComparison.Ordinal);
        Assert.Matches(@" has revision \d+\.\nThe serving cluster has revision 4", report.Advice("wrong-history"));
        Assert.DoesNotContain("member-down", report.Codes);

        await RestoreAsync(2, snapshot);
        await _cluster.UntilReadyAsync(2);
        foreach (int i in Deployment.All)
            Assert.Equal((3, 0), (await _cluster.CountAsync(i, "early"), await _cluster.CountAsync(i, "late")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_founder_that_is_restored_alone_does_not_lead_beside_its_grown_cluster(bool isAuto)
    {
        _cluster.Launch(0, _cluster.ListOf(1));
        await _cluster.PutAsync(0, "early", 3);
        string snapshot = await _cluster.SaveSnapshotAsync(0);
        await _cluster.StartAsync(1, 2);
        await Task.WhenAll(Deployment.All.Select(i => _cluster.UntilMetricAsync(i, "etcd_cluster_voters 3")));
        await _cluster.KillAsync(0);
        await _cluster.PutAsync(1, "late", 5);
        await _cluster.RestoreSnapshotAsync(0, snapshot, size: 1);

        _cluster.Flags = isAuto ? _cluster.Flags : [];
        await _cluster.Launch(0, _cluster.ListOf(1)).WaitForLineAsync("another history serves in this deployment", Cancel);

        Assert.DoesNotContain(_cluster[0].Lines, static line => line.Contains("serving client traffic", StringComparison.Ordinal));
        Assert.Equal(5, await _cluster.CountAsync(2, "late"));
        Assert.Single(Directory.GetDirectories(_cluster.Volume(0)));
    }

    private async Task<string> SaveAndWriteMoreAsync(bool isRecovered)
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(1, "early", 3);
        string snapshot = await _cluster.SaveSnapshotAsync(1);
        if (isRecovered)
            await _cluster.RecoverOnceAsync();

        await _cluster.PutAsync(2, "late", 5);
        return snapshot;
    }

    private async Task RestoreAsync(int member, string snapshot)
    {
        await _cluster.StopAsync(member);
        await _cluster.RestoreSnapshotAsync(member, snapshot);
        _cluster.Launch(member);
    }
}
