using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: empty members neither restore nor start beside an archive with data, and the command that they name works. Method: processes,
/// and a ledger of acknowledged writes.
/// </summary>
[Collection(ClusterQueues.Recoveries)]
public sealed class EmptyMemberTests : IAsyncDisposable
{
    private const string Waits = "has data. If these members' volumes are only missing";

    private readonly Deployment _cluster = new();
    private readonly Ledger _written = new("production");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _cluster.Volume(0) + ".archive";

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Hosts_that_boot_without_their_disks_wait_and_the_disks_return_with_all_writes()
    {
        await ArchiveAsync(Deployment.All, "--auto-bootstrap");
        Directory.Move(Archive, Archive + ".unreachable");
        await _written.WriteAsync(_cluster, 0, 51);
        await _cluster.KillAsync(Deployment.All);
        Directory.Move(Archive + ".unreachable", Archive);
        _cluster.SaveVolumes(Deployment.All);
        _cluster.DeleteVolumes(Deployment.All);

        await Task.WhenAll(Deployment.All.Select(i => _cluster.Launch(i).WaitForLineAsync(Waits, Cancel)));
        Assert.Contains("Nothing was changed", (await _cluster.RecoverAsync()).Output, StringComparison.Ordinal);
        await _cluster.RequireWithdrawalAsync("waiting", Deployment.All);

        await _cluster.KillAsync(Deployment.All);
        _cluster.RestoreVolumes(Deployment.All);
        await _cluster.StartAsync(Deployment.All);
        await _written.RequireAllAsync(_cluster, Deployment.All);
    }

    [Fact]
    public async Task An_installation_at_new_urls_waits_and_one_command_restores_it()
    {
        await ArchiveAsync(Deployment.All, "--auto-bootstrap");
        await _cluster.StopAsync(Deployment.All);
        await using var moved = new Deployment { Flags = _cluster.Flags };

        await Task.WhenAll(Deployment.All.Select(i => moved.Launch(i).WaitForLineAsync(Waits, Cancel)));
        await moved.RequireWithdrawalAsync("waiting", Deployment.All);
        await moved.RequireRecoveryAsync();

        await _written.RequireAllAsync(moved, Deployment.All);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Members_without_auto_bootstrap_wait_too_unless_they_are_told_to_start_empty(int size)
    {
        int[] members = Deployment.All[..size];
        await ArchiveAsync(members, _cluster.ListOf(size));
        await _cluster.StopAsync(members);
        _cluster.DeleteVolumes(members);

        await Task.WhenAll(members.Select(i => _cluster.Launch(i).WaitForLineAsync("etcdutl archive restore", Cancel)));
        await _cluster.RequireWithdrawalAsync("waiting", members);

        await _cluster.KillAsync(members);
        Array.ForEach(members, i => _cluster.Launch(i, "--start-empty"));
        await _written.RequireNoneAsync(_cluster, 0);
        await _cluster.UntilArchivedAsync(members);
        await _cluster.StopAsync(members);
        await _cluster.StartAsync(members);
        Assert.DoesNotContain("archive-conflict", (await _cluster.DiagnoseAsync()).Codes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fencing_tokens_rise_after_a_restore_of_an_earlier_point(bool throughSnapshot)
    {
        await ArchiveAsync([0], _cluster.ListOf(1));
        long before = await TakeLockAsync();
        await _cluster.StopAsync(0);
        _cluster.DeleteVolumes(0);

        string[] restore = ["archive", "restore", Archive, "--to", "4"];
        if (throughSnapshot)
        {
            await UtlProgram.RunAsync([.. restore, "--snapshot", Archive + ".db"]);
            await _cluster.RestoreSnapshotAsync(0, Archive + ".db", size: 1);
        }
        else
        {
            await UtlProgram.RunAsync([.. restore, "--data-dir", _cluster.Volume(0), "--name=m0", _cluster.ListOf(1), $"--initial-advertise-peer-urls={_cluster.PeerUrl(0)}"]);
        }

        await _cluster.StartAsync(0);
        Assert.InRange(await TakeLockAsync(), before + 1, long.MaxValue);
        await _written.RequireAllAsync(_cluster, 0);

        // The restore has lost the lock's revisions, and nobody has compared the two.
        await _cluster.UntilArchivedAsync(0);
        CommandResult asked = await CtlProgram.Own.RunUtlAsync(["archive", "restore", Archive, "--snapshot", Archive + ".2.db"], Cancel);
        Assert.True(asked.ExitCode == 1 && asked.Output.Contains("several histories", StringComparison.Ordinal), asked.ToString());
    }

    [Fact]
    public async Task A_restored_member_waits_if_the_original_has_written_more_since_the_restore()
    {
        await ArchiveAsync([0], _cluster.ListOf(1));
        await UtlProgram.RunAsync("archive", "restore", Archive, "--data-dir", _cluster.Volume(0) + ".saved", "--name=m0", _cluster.ListOf(1), $"--initial-advertise-peer-urls={_cluster.PeerUrl(0)}");
        await _written.WriteAsync(_cluster, 0, 5);
        await _cluster.StopAsync(0);
        _cluster.RestoreVolumes(0);

        _cluster.Launch(0);

        await _cluster.RequireWithdrawalAsync("rolled_back", 0);
    }

    private async Task<long> TakeLockAsync()
    {
        await using EtcdClient client = _cluster.Connect(0);
        await using var locks = new EtcdLocks(client);
        await using EtcdLock held = await locks.AcquireAsync("lock", Cancel);
        return held.FencingRevision;
    }

    private async Task ArchiveAsync(int[] members, string flag)
    {
        _cluster.Flags = [flag, $"--archive={Archive}"];
        await _cluster.StartAsync(members);
        await _written.WriteAsync(_cluster, 0, 3);
        await _cluster.UntilArchivedAsync(members);
    }
}
