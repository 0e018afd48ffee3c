using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: a cluster that has less data than its archive never looks healthy, and the remedies work. Method: processes, whose volumes an
/// operator restores or deletes all together.
/// </summary>
[Collection(ClusterQueues.Recoveries)]
public sealed class ArchiveEvidenceTests : IAsyncDisposable
{
    private const int LateKeys = 20;

    private readonly Deployment _cluster = new();

    public ArchiveEvidenceTests() => _cluster.Flags = ["--auto-bootstrap", Archive];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => $"--archive={_cluster.Volume(0)}.archive";

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("etcd recover", LateKeys)]
    [InlineData("etcd recover --without-archive", 0)]
    public async Task Members_that_were_all_rolled_back_wait_until_they_are_recovered(string remedy, int lateKeys)
    {
        await RollBackAsync(Deployment.All);

        // They open their ports before they have a leader, as members do that start one after the other.
        Array.ForEach(Deployment.All, i => _cluster.Launch(i, "--wait-cluster-ready-timeout=100ms"));
        await _cluster.RequireMostWithdrawAsync("rolled_back");
        Assert.Equal(["etcd recover"], (await _cluster.DiagnoseAsync()).Commands("wrong-history"));
        string archive = Archive.Split('=', 2)[1];
        Directory.Move(archive, archive + ".unmounted");
        await _cluster.WaitUntilAsync("a refusal", async () => $"{await _cluster.RecoverAsync("--yes")}".Contains("lacks the lineage", StringComparison.Ordinal));
        Directory.Move(archive + ".unmounted", archive);
        await _cluster.RequireRecoveryAsync(remedy.Split(' ')[2..]);

        await _cluster.UntilReadyAsync(Deployment.All);
        await _cluster.UntilMetricAsync(0, "etcd_cluster_voters 3");
        foreach (int i in Deployment.All)
            Assert.Equal((3, lateKeys), (await _cluster.CountAsync(i, "early"), await _cluster.CountAsync(i, "late")));

        await _cluster.UntilArchivedAsync(Deployment.All);
        await _cluster.StopAsync(Deployment.All);
        await _cluster.StartAsync(Deployment.All);
        Assert.DoesNotContain("archive-conflict", (await _cluster.DiagnoseAsync()).Codes);
    }

    [Fact]
    public async Task An_empty_member_does_not_join_and_serve_for_a_majority_that_was_rolled_back()
    {
        await RollBackAsync(Deployment.All);
        _cluster.DeleteVolumes(2);

        Array.ForEach(Deployment.All, i => _cluster.Launch(i));

        await _cluster.WaitUntilAsync("a leader that waits", () => new(_cluster[0].Lines.Concat(_cluster[1].Lines).Any(static line => line.Contains("the archive has writes", StringComparison.Ordinal))));
        await Task.WhenAll(Deployment.All.Select(_cluster.RequireNoWriteAsync));
        await _cluster.UntilStateAsync(2, "waiting");
    }

    [Theory]
    [InlineData("--force-new-cluster")]
    [InlineData("--force-new-cluster --archive=")]
    public async Task A_rolled_back_sole_member_waits_until_it_is_forced(string force)
    {
        _cluster.Flags = [$"--initial-cluster=m0={_cluster.PeerUrl(0)}", Archive];
        await RollBackAsync(0);

        _cluster.Launch(0);
        await _cluster.RequireWithdrawalAsync("rolled_back", 0);
        await _cluster.KillAsync(0);

        _cluster.Launch(0, force.Split(' '));
        await _cluster.PutAsync(0, "other", 1);
        await _cluster.StopAsync(0);

        // The loss stays accepted without --force-new-cluster.
        _cluster.Launch(0);
        Assert.Equal((3, 0, 1), (await _cluster.CountAsync(0, "early"), await _cluster.CountAsync(0, "late"), await _cluster.CountAsync(0, "other")));
    }

    [Fact]
    public async Task A_recovery_counts_the_writes_of_a_rolled_back_member_and_of_the_archive_and_needs_a_choice()
    {
        await DivergeAsync(() => _cluster.PutAsync(0, "other", 30));

        CommandResult refused = await _cluster.RecoverAsync("--yes");

        Assert.True(refused.ExitCode == 1, refused.ToString());
        Assert.Matches($"--keep m0: revision 34.*, last write at 20.* May lose up to {LateKeys} revisions that only the archive has", refused.Output);
        Assert.Matches("--keep-archive: revision 24, last write at 20.* May lose up to 30 revisions that only m0 has", refused.Output);
        await _cluster.RequireRecoveryAsync("--keep=m0");
        Assert.Equal((0, 30), (await _cluster.CountAsync(0, "late"), await _cluster.CountAsync(0, "other")));
    }

    [Fact]
    public async Task A_recovery_needs_a_choice_if_a_rolled_back_member_has_only_changed_users()
    {
        var add = new AuthRoleAddRequest { Name = "auditor" };
        await DivergeAsync(() => _cluster.CallAsync(0, (channel, call) => new Auth.AuthClient(channel).RoleAddAsync(add, call)));

        CommandResult refused = await _cluster.RecoverAsync("--yes");

        Assert.True(refused.ExitCode == 1, refused.ToString());
        Assert.Matches("--keep-archive: .* May lose the writes that only m0 has", refused.Output);
    }

    [Fact]
    public async Task A_recovery_needs_no_choice_if_the_members_were_only_rolled_back_to_a_crash()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(0, "early", 3);
        await _cluster.UntilArchivedAsync(Deployment.All);

        // Until they are applied, each of these deletes of a missing key may have raised the revision.
        var delete = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("missing") };
        for (int i = 0; i < 2 * LateKeys; i++)
            await _cluster.CallAsync(0, (channel, call) => new KV.KVClient(channel).DeleteRangeAsync(delete, call));

        // A linearizable read makes sure that each member has them all.
        await Task.WhenAll(Deployment.All.Select(i => _cluster.CountAsync(i, "early")));
        await _cluster.KillAsync(Deployment.All);
        await WriteAndRollBackAsync(Deployment.All);
        Array.ForEach(Deployment.All, i => _cluster.Launch(i));
        await _cluster.RequireMostWithdrawAsync("rolled_back");

        await _cluster.RequireRecoveryAsync();

        Assert.Equal(LateKeys, await _cluster.CountAsync(0, "late"));
    }

    [Fact]
    public async Task A_new_archive_path_is_not_reported_as_lost_data()
    {
        _cluster.Flags = [_cluster.ListOf(1), Archive];
        await ArchiveAndStopAsync(0);

        await _cluster.Launch(0, Archive + "-mistyped").WaitForLineAsync("archived a full state", Cancel);

        Assert.Contains(_cluster[0].Lines, static line => line.Contains("--archive has changed", StringComparison.Ordinal));
        Assert.DoesNotContain(_cluster[0].Lines, static line => line.Contains("lost data", StringComparison.Ordinal));
    }

    private async Task ArchiveAndStopAsync(params int[] members)
    {
        await _cluster.StartAsync(members);
        await _cluster.PutAsync(0, "early", 3);
        await _cluster.UntilArchivedAsync(members);
        await _cluster.StopAsync(members);
    }

    /// <summary>Leaves a sole member withdrawn, after it has been rolled back and has accepted writes without its archive.</summary>
    private async Task DivergeAsync(Func<Task> write)
    {
        _cluster.Flags = [.. _cluster.Flags, _cluster.ListOf(1)];
        await RollBackAsync(0);
        string archive = Archive.Split('=', 2)[1];
        Directory.Move(archive, archive + ".unmounted");
        await _cluster.StartAsync(0);
        await write();
        await _cluster.KillAsync(0);
        Directory.Move(archive + ".unmounted", archive);
        _cluster.Launch(0);
        await _cluster.UntilStateAsync(0, "rolled_back");
    }

    private async Task RollBackAsync(params int[] members)
    {
        await ArchiveAndStopAsync(members);
        await WriteAndRollBackAsync(members);
    }

    /// <summary>Leaves the members down, and the late keys only in the archive: members that stop cleanly archive their last writes.</summary>
    private async Task WriteAndRollBackAsync(int[] members)
    {
        _cluster.SaveVolumes(members);
        await _cluster.StartAsync(members);
        await _cluster.PutAsync(0, "late", LateKeys);
        await _cluster.StopAsync(members);
        _cluster.RestoreVolumes(members);
    }
}
