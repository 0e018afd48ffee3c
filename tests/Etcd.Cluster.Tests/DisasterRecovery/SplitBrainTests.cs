using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: members whose history the cluster has left do not begin to serve it, and a quorum that serves never stops. Method: processes without an
/// archive, so that only peers have proof.
/// </summary>
[Collection(ClusterQueues.Restarts)]
public sealed class SplitBrainTests : IAsyncDisposable
{
    private readonly Deployment _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string OnlyFounder => $"--initial-cluster=m0={_cluster.PeerUrl(0)}";

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_drills_volume_on_a_production_host_stops_nobody_and_holds_up_a_start_only_until_it_is_gone()
    {
        var written = new Ledger("production");
        await _cluster.StartAsync(Deployment.All);
        await written.WriteAsync(_cluster, 1, 3);
        await _cluster.KillAsync(Deployment.All);
        _cluster.SaveVolumes(Deployment.All);
        _cluster.Launch(1);
        await RecoverSurvivorAsync();
        await _cluster.StopAsync(1);
        string drill = _cluster.Volume(1) + ".drill";
        Deployment.Copy(_cluster.Volume(1), drill);

        // Production runs on without m1, as it would have during a drill in another network.
        _cluster.RestoreVolumes(Deployment.All);
        await _cluster.StartAsync(0, 2);
        await written.WriteAsync(_cluster, 0, 159);
        Deployment.Copy(drill, _cluster.Volume(1));
        _cluster.Launch(1);

        await _cluster.RequireWithdrawalAsync("diverged", 1);
        await written.WriteAsync(_cluster, 2, 1);
        await written.RequireAllAsync(_cluster, 0, 2);
        Assert.Contains(_cluster[1].Lines, static line => line.Contains("restart this member with an empty data directory", StringComparison.Ordinal));

        await _cluster.KillAsync(Deployment.All);
        await _cluster.StartAsync(1);
        Array.ForEach([0, 2], i => _cluster.Launch(i));
        await _cluster.RequireWithdrawalAsync("diverged", 0, 2);
        await _cluster.KillAsync(1);
        await written.RequireAllAsync(_cluster, 0, 2);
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
    public async Task Two_quorums_that_meet_both_keep_serving_and_alert()
    {
        await GrowAndRollBackFounderAsync();
        Array.ForEach([1, 2], i => _cluster[i].Send(Signal.Stop));
        _cluster.Launch(0, OnlyFounder);
        await _cluster.PutAsync(0, "other", 1);

        Array.ForEach([1, 2], i => _cluster[i].Send(Signal.Continue));

        await _cluster[0].WaitForLineAsync("a member with another history runs in this deployment", Cancel);
        await _cluster.UntilMetricAsync(1, "etcd_server_conflicting_peers 1");
        Assert.Contains("The cluster serves without m0", (await _cluster.DiagnoseAsync()).Summary("history-conflict"), StringComparison.Ordinal);
        Assert.Equal((1, 0, 5), (await _cluster.CountAsync(0, "other"), await _cluster.CountAsync(1, "other"), await _cluster.CountAsync(2, "late")));
    }

    [Fact]
    public async Task A_removed_majority_that_serves_again_keeps_serving_and_the_recovered_member_waits()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(1, "early", 3);
        await _cluster.KillAsync(0, 2);
        await RecoverSurvivorAsync();
        await _cluster.KillAsync(1);
        await _cluster.StartAsync(0, 2);
        await _cluster.PutAsync(0, "other", 1);

        _cluster.Launch(1);

        await _cluster.RequireWithdrawalAsync("diverged", 1);
        Assert.Equal((3, 1), (await _cluster.CountAsync(0, "early"), await _cluster.CountAsync(2, "other")));
    }

    [Fact]
    public async Task A_rolled_back_founder_that_starts_first_keeps_serving_and_the_others_start_once_it_is_empty()
    {
        await GrowAndRollBackFounderAsync();
        await _cluster.KillAsync(1, 2);
        _cluster.Launch(0);
        await _cluster.PutAsync(0, "other", 1);

        Array.ForEach([1, 2], i => _cluster.Launch(i));

        await _cluster.RequireWithdrawalAsync("diverged", 1, 2);
        Assert.Equal(1, await _cluster.CountAsync(0, "other"));
        await _cluster.KillAsync(0);
        _cluster.DeleteVolumes(0);
        _cluster.Launch(0);
        foreach (int i in Deployment.All)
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
