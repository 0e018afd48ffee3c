using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: members whose history the cluster has left do not serve it, even if they are a quorum of it. Method: processes without an archive,
/// so that only peers have proof.
/// </summary>
[Collection(ClusterQueues.Restarts)]
public sealed class SplitBrainTests : IAsyncDisposable
{
    private readonly Deployment _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string OnlyFounder => $"--initial-cluster=m0={_cluster.PeerUrl(0)}";

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_removed_majority_stays_idle_when_it_restarts_alone()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(1, "early", 3);
        await _cluster.KillAsync(0, 2);
        await RecoverSurvivorAsync();
        foreach (int member in (int[])[0, 2])
        {
            _cluster.Launch(member);
            await _cluster.UntilStateAsync(member, "removed");
        }

        await _cluster.KillAsync(Deployment.All);
        Array.ForEach([0, 2], i => _cluster.Launch(i));

        await _cluster.RequireWithdrawalAsync("removed", 0, 2);
    }

    [Fact]
    public async Task A_founder_with_its_volume_from_before_the_growth_replaces_itself()
    {
        await GrowAndRollBackFounderAsync();

        _cluster.Launch(0);

        // The first response counts.
        Assert.Equal(5, await _cluster.CountAsync(0, "late"));
        Assert.Equal(3, await _cluster.CountAsync(0, "early"));
        Assert.True(Directory.Exists(Path.Combine(_cluster.Volume(0), "member.rolled-back", "wal")));
    }

    [Fact]
    public async Task A_rolled_back_founder_that_lists_only_itself_and_has_served_keeps_serving_and_both_sides_alert()
    {
        await GrowAndRollBackFounderAsync();
        await _cluster.KillAsync(1, 2);
        _cluster.Launch(0, OnlyFounder);
        await _cluster.PutAsync(0, "other", 1);

        // To the founder, they look exactly like a copy of it that has grown.
        await _cluster.StartAsync(1, 2);

        await _cluster[0].WaitForLineAsync("a member with another history runs in this deployment", Cancel);
        await _cluster.UntilMetricAsync(1, "etcd_server_conflicting_peers 1");
        Assert.Contains("The cluster serves without m0", (await _cluster.DiagnoseAsync()).Summary("history-conflict"), StringComparison.Ordinal);
        Assert.Equal((1, 0, 5), (await _cluster.CountAsync(0, "other"), await _cluster.CountAsync(1, "other"), await _cluster.CountAsync(2, "late")));
    }

    [Fact]
    public async Task A_removed_majority_that_has_served_again_withdraws_when_its_successor_returns()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(1, "early", 3);
        await _cluster.KillAsync(0, 2);
        await RecoverSurvivorAsync();
        await _cluster.KillAsync(1);
        await _cluster.StartAsync(0, 2);
        await _cluster.PutAsync(0, "other", 1);

        await _cluster.StartAsync(1);

        await Task.WhenAll(_cluster.UntilStateAsync(0, "removed"), _cluster.UntilStateAsync(2, "removed"));
        Assert.Equal((3, 0), (await _cluster.CountAsync(1, "early"), await _cluster.CountAsync(1, "other")));
    }

    [Fact]
    public async Task A_rolled_back_founder_that_starts_first_withdraws_when_the_others_return()
    {
        await GrowAndRollBackFounderAsync();
        await _cluster.KillAsync(1, 2);
        _cluster.Launch(0);
        await _cluster.PutAsync(0, "other", 1);

        await _cluster.StartAsync(1, 2);

        await _cluster.UntilStateAsync(0, "diverged");
        await _cluster.RequireNoWriteAsync(0);
        foreach (int i in (int[])[1, 2])
            Assert.Equal((3, 5, 0), (await _cluster.CountAsync(i, "early"), await _cluster.CountAsync(i, "late"), await _cluster.CountAsync(i, "other")));
    }

    [Fact]
    public async Task A_survivor_whose_snapshot_spans_many_terms_keeps_its_data()
    {
        _cluster.Flags = ["--auto-bootstrap", "--snapshot-count=4", "--snapshot-catchup-entries=2"];
        await _cluster.StartAsync(Deployment.All);
        await _cluster.KillAsync(Deployment.All);
        _cluster.SaveVolumes(0, 1);
        await _cluster.StartAsync(0, 1);
        await _cluster.PutAsync(0, "late", 40);
        await RaiseTermAsync(70, 0, 1);
        await _cluster.Launch(2).WaitForLineAsync("applied snapshot", Cancel);
        await _cluster.PutAsync(2, "last", 1);
        await _cluster.KillAsync(Deployment.All);

        // The other history ends before the newest 64 terms of the survivor's begin.
        _cluster.RestoreVolumes(0, 1);
        await _cluster.StartAsync(0, 1);
        await _cluster.PutAsync(0, "other", 10);
        _cluster.Launch(2);

        await _cluster.RequireWithdrawalAsync("diverged", 2);
        Assert.Equal((0, 10), (await _cluster.CountAsync(0, "late"), await _cluster.CountAsync(1, "other")));
        await _cluster.KillAsync(Deployment.All);
        _cluster.Launch(2, "--force-new-cluster");
        Assert.Equal((40, 0), (await _cluster.CountAsync(2, "late"), await _cluster.CountAsync(2, "other")));
    }

    [Fact]
    public async Task The_term_rises_in_a_recovery_from_a_lagging_survivor()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.KillAsync(1);
        await RaiseTermAsync(8, 0, 2);
        ResponseHeader before = (await _cluster.MembersAsync(0)).Header;
        await _cluster.KillAsync(0, 2);

        _cluster.Launch(1);
        await RecoverSurvivorAsync();

        ResponseHeader after = (await _cluster.MembersAsync(1)).Header;
        Assert.Equal(before.ClusterId, after.ClusterId);
        Assert.True(after.RaftTerm > before.RaftTerm, $"the term went from {before.RaftTerm} to {after.RaftTerm}");
    }

    private async Task RecoverSurvivorAsync()
    {
        await _cluster.UntilMetricAsync(1, "etcd_server_has_leader 0");
        await _cluster.RequireRecoveryAsync("--gone=m0,m2");
    }

    /// <summary>Leaves the founder down, with the volume of a one-member cluster. Only the others have the late keys.</summary>
    private async Task GrowAndRollBackFounderAsync()
    {
        _cluster.Launch(0, OnlyFounder);
        await _cluster.PutAsync(0, "early", 3);
        await _cluster.StopAsync(0);
        _cluster.SaveVolumes(0);
        await _cluster.StartAsync(Deployment.All);
        await Task.WhenAll(Deployment.All.Select(i => _cluster.UntilMetricAsync(i, "etcd_cluster_voters 3")));
        await _cluster.PutAsync(1, "late", 5);
        await _cluster.KillAsync(0);
        _cluster.RestoreVolumes(0);
    }

    /// <summary>Passes the leadership between two members. Each term commits an entry.</summary>
    private async Task RaiseTermAsync(int terms, params int[] pair)
    {
        for (int i = 0; i < terms; i++)
        {
            (int from, int to) = (pair[i % 2], pair[(i + 1) % 2]);
            var move = new MoveLeaderRequest { TargetID = (await _cluster.StatusAsync(to)).Header.MemberId };
            await _cluster.WaitUntilAsync($"the leadership of m{to}", async () =>
            {
                // It fails if the other one leads already.
                await Record.ExceptionAsync(
                    () => _cluster.CallAsync(from, (channel, call) => new Maintenance.MaintenanceClient(channel).MoveLeaderAsync(move, call)));
                return (await _cluster.StatusAsync(to)).Leader == move.TargetID;
            });
            await _cluster.PutAsync(to, "term", 1);
        }
    }
}
