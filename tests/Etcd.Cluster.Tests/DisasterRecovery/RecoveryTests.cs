using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: a cluster that has lost its quorum, or all volumes, returns with its users and the newest data that is left, and never starts over
/// data that it could have had. Method: processes with an archive, whose volumes an operator deletes.
/// </summary>
[Collection(ClusterQueues.Recoveries)]
public sealed class RecoveryTests : IAsyncLifetime
{
    private const long Margin = 1_000_000_000;
    private const string Waits = "has data. If these members' volumes are only missing";

    private readonly Deployment _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _cluster.Volume(0) + ".archive";

    public async ValueTask InitializeAsync()
    {
        _cluster.Flags = ["--auto-bootstrap", $"--archive={Archive}"];
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(0, "early", 3);
        await UntilArchivedAsync();
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Empty_members_wait_over_their_archive_and_one_command_restores_it()
    {
        await using EtcdClient anonymous = _cluster.Connect(0);
        await anonymous.Auth.AddUserAsync("root", "secret", cancellationToken: Cancel);
        await anonymous.Auth.GrantRoleAsync("root", "root", cancellationToken: Cancel);
        await anonymous.Auth.EnableAsync(cancellationToken: Cancel);
        await using EtcdClient client = _cluster.Connect(0, "secret");
        EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromHours(1), cancellationToken: Cancel)).Id;
        await client.Kv.PutAsync("held", "before", cancellationToken: Cancel);
        await client.Kv.PutAsync("held", "lock", new EtcdPutOptions { Lease = lease }, Cancel);
        await client.Kv.PutAsync("released", "lock", new EtcdPutOptions { Lease = lease }, Cancel);
        long last = (await client.Kv.PutAsync("released", "free", cancellationToken: Cancel)).Revision;
        await LoseAllAsync();

        await LaunchWaitingAsync();
        await RecoversAsync();

        await Assert.ThrowsAsync<EtcdAuthException>(async () => await anonymous.Kv.GetAsync("held", cancellationToken: Cancel));
        Assert.Null(await ValueAsync(client, "held"));
        Assert.Equal("free", await ValueAsync(client, "released"));
        Assert.Empty(await client.Leases.ListAsync(cancellationToken: Cancel));
        await Assert.ThrowsAsync<EtcdCompactedException>(async () => await client.Kv.GetAsync("held", new EtcdGetOptions { Revision = last }, Cancel));
        Assert.Equal(last + Margin + 1, (await client.Kv.PutAsync("late", "1", cancellationToken: Cancel)).Revision);

        // The history that the recovery has left did not go on, so the archive stays unambiguous.
        await LoseAllAsync();
        await LaunchWaitingAsync();
        await RecoversAsync();
        Assert.Equal("1", await ValueAsync(client, "late"));
        Assert.Equal(last + (2 * Margin) + 2, (await client.Kv.PutAsync("late", "2", cancellationToken: Cancel)).Revision);
    }

    [Fact]
    public async Task An_archive_that_is_unreadable_or_ambiguous_is_never_restored_unasked()
    {
        await LoseAllAsync();
        string loop = Archive + ".loop";
        File.CreateSymbolicLink(loop, loop);
        Array.ForEach(Deployment.All, i => _cluster.Launch(i, $"--archive={loop}"));
        await _cluster[0].WaitForLineAsync("may have data, but cannot be read", Cancel);
        await _cluster.KillAsync(Deployment.All);

        Array.ForEach(Deployment.All, i => _cluster.Launch(i, "--start-empty"));
        await _cluster.PutAsync(0, "accident", 9);
        await UntilArchivedAsync();
        await LoseAllAsync();
        await LaunchWaitingAsync();
        await RefusesAsync("several histories", "--yes");
        await RefusesAsync("has no timeline", "--yes", "--timeline=none");

        await RecoversAsync("--timeline", Path.GetFileName(Directory.GetDirectories(Archive).Min())!);

        Assert.Equal((3, 0), (await _cluster.CountAsync(2, "early"), await _cluster.CountAsync(2, "accident")));
        // Clients have seen the other history's revisions too.
        Assert.Equal(10 + Margin, (await _cluster.StatusAsync(0)).Header.Revision);
    }

    [Fact]
    public async Task Nothing_is_recovered_while_a_cluster_that_cannot_be_reached_writes_the_archive()
    {
        await using var elsewhere = new Deployment { Flags = _cluster.Flags };

        // It has other ports, but lists the same peer URLs, as the same flags in another network would.
        string[] sameAddresses = [_cluster.ListOf(3), $"--initial-advertise-peer-urls={_cluster.PeerUrl(0)}"];

        // A copy that lacks an archived entry begins a second history, and a stopping leader's successor adds one. Without m1, every commit needs m0.
        await _cluster.StopAsync(1);
        await _cluster.PutAsync(0, "caught-up", 1);
        await _cluster.StopAsync(0, 2);
        Deployment.Copy(_cluster.Volume(0), elsewhere.Volume(0));
        _cluster.DeleteVolumes(Deployment.All);
        await elsewhere.Launch(0, [.. sameAddresses, "--force-new-cluster"]).WaitForLineAsync("archived a full state", Cancel);
        await elsewhere.WaitUntilAsync("its record of the past", () => new(Directory.GetFiles(Archive, "over-*", SearchOption.AllDirectories).Length > 0));
        await LaunchWaitingAsync();

        await RefusesAsync("still writing to the archive", "--yes");

        await elsewhere.PutAsync(0, "late", 2);
        await elsewhere.StopAsync(0);
        await RecoversAsync();
        Assert.Equal(2, await _cluster.CountAsync(1, "late"));
    }

    [Fact]
    public async Task Recovery_uses_the_archive_if_it_is_newer_than_the_survivor()
    {
        // It must always refuse. During an election, its reason is only that a quorum responds.
        await UntilAsync(async () => (await RefusesAsync("a quorum", "--gone=m0,m2", "--yes")).Contains("has a quorum", StringComparison.Ordinal));
        await _cluster.KillAsync(1);
        await _cluster.PutAsync(0, "late", 88);
        await _cluster.StopAsync(0, 2);
        _cluster.DeleteVolumes(0, 2);
        _cluster.Launch(1);
        await _cluster.Launch(0).WaitForLineAsync("if most members have lost their data, run", Cancel);

        await RefusesAsync("add --gone m2", "--yes", "--without-archive");
        await RefusesAsync("m1 responds with data", "--gone=m1,m2", "--yes");
        await RefusesAsync("Nothing was changed", "--gone=m2", "--without-archive");
        CommandResult result = await RecoversAsync("--gone=m2");

        Assert.Contains("Source:  the archive", result.Stdout, StringComparison.Ordinal);
        await _cluster.StartAsync(2);
        foreach (int member in Deployment.All)
            Assert.Equal((3, 88), (await _cluster.CountAsync(member, "early"), await _cluster.CountAsync(member, "late")));

        Assert.True(Directory.Exists(Path.Combine(_cluster.Volume(1), "member.rolled-back", "wal")));
    }

    [Fact]
    public async Task A_survivor_continues_and_rejects_the_majority_that_returns()
    {
        await _cluster.PutAsync(1, "late", 5);
        var corrupt = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Corrupt, MemberID = (await _cluster.StatusAsync(0)).Header.MemberId };
        await _cluster.CallAsync(1, (channel, call) => new Maintenance.MaintenanceClient(channel).AlarmAsync(corrupt, call));
        await _cluster.KillAsync(0, 2);
        await UntilMetricAsync(1, "etcd_server_has_leader 0");

        CommandResult result = await RecoversAsync("--gone=m0,m2");
        Assert.Contains("Source:  m1", result.Stdout, StringComparison.Ordinal);
        await _cluster.Launch(0).WaitForLineAsync("another history serves", Cancel);
        await _cluster.Launch(2).WaitForLineAsync("another history serves", Cancel);

        Assert.Null(await _cluster.PageAsync(0, "readyz"));
        Assert.Single((await _cluster.MembersAsync(1)).Members);
        await _cluster.PutAsync(1, "recovered", 1);
        Assert.True(Directory.Exists(Path.Combine(_cluster.Volume(1), "member.before-recovery", "wal")));
        await _cluster.KillAsync(Deployment.All);
        _cluster.DeleteVolumes(0, 2);
        await _cluster.StartAsync(Deployment.All);
        Assert.Equal((3, 5), (await _cluster.CountAsync(2, "early"), await _cluster.CountAsync(2, "late")));
    }

    [Fact]
    public async Task A_majority_that_returns_alone_learns_of_the_recovery_from_the_archive()
    {
        await _cluster.StopAsync(0, 2);
        await UntilMetricAsync(1, "etcd_server_has_leader 0");
        await RecoversAsync("--gone=m0,m2");
        await _cluster.PutAsync(1, "recovered", 2);
        await _cluster.StopAsync(1);

        Array.ForEach([0, 2], i => _cluster.Launch(i));
        await _cluster.WaitUntilAsync("a leader that waits", () => new(_cluster[0].Lines.Concat(_cluster[2].Lines).Any(static line => line.Contains("forked at revision 4", StringComparison.Ordinal))));
        await Task.WhenAll(_cluster.RequireNoWriteAsync(0), _cluster.RequireNoWriteAsync(2));

        // The operator keeps the old data after all. It must neither repeat revisions, nor wait again.
        await _cluster.KillAsync(2);
        Assert.Contains("gives up the writes that only these histories have", (await RecoversAsync("--gone=m1,m2", "--keep=m0")).Stdout, StringComparison.Ordinal);
        Assert.Equal((3, 0), (await _cluster.CountAsync(0, "early"), await _cluster.CountAsync(0, "recovered")));
        Assert.Equal(6 + (2 * Margin), (await _cluster.StatusAsync(0)).Header.Revision);
    }

    [Fact]
    public async Task A_recovered_member_that_is_left_over_does_not_stop_members_that_were_restored_from_a_snapshot()
    {
        string backup = Archive + ".db";
        await _cluster.StopAsync(0, 1);
        await UtlAsync("snapshot", "save", backup, "--data-dir", _cluster.Volume(0), "--uncommitted=include");
        _cluster.DeleteVolumes(0, 1);
        await UntilMetricAsync(2, "etcd_server_has_leader 0");
        await RecoversAsync("--gone=m0,m1", "--without-archive");
        await _cluster.StartAsync(0, 1);
        await _cluster.KillAsync(0, 1);
        _cluster.DeleteVolumes(0, 1);

        await Task.WhenAll(Deployment.All[..2].Select(i => _cluster.RestoreSnapshotAsync(i, backup)));

        // The leftover has served, but without a leader it can tell that it has no quorum left.
        await _cluster.StartAsync(0, 1);
        await _cluster.UntilStateAsync(2, "diverged");
        await _cluster.KillAsync(2);
        _cluster.DeleteVolumes(2);
        await _cluster.StartAsync(2);

        Assert.Equal(3, await _cluster.CountAsync(2, "early"));

        static async Task UtlAsync(params string[] words) => Assert.Equal(0, (await CtlProgram.Own.RunUtlAsync(words, Cancel)).ExitCode);
    }

    [Fact]
    public async Task Corrupt_archive_tail_fails_without_changes_and_an_earlier_revision_is_restored()
    {
        await LoseAllAndDamageEndAsync();
        await LaunchWaitingAsync();
        await RefusesAsync("has failed at m0, and has changed nothing", "--yes");
        await RecoversAsync("--to=4");

        Assert.Equal((3, 0), (await _cluster.CountAsync(0, "early"), await _cluster.CountAsync(0, "late")));
        Assert.Equal(5 + Margin, (await _cluster.StatusAsync(0)).Header.Revision);
    }

    private static async Task<string?> ValueAsync(EtcdClient client, string key) => (await client.Kv.GetAsync(key, cancellationToken: Cancel))?.Value.ToString();

    private string[] Pieces() => Directory.Exists(Archive) ? Directory.GetFiles(Archive, "*.wal.gz", SearchOption.AllDirectories) : [];

    private Task LaunchWaitingAsync() => Task.WhenAll(Deployment.All.Select(i => _cluster.Launch(i).WaitForLineAsync(Waits, Cancel)));

    /// <summary>Members that stop cleanly archive their last writes.</summary>
    private async Task LoseAllAsync()
    {
        await _cluster.StopAsync(Deployment.All);
        _cluster.DeleteVolumes(Deployment.All);
    }

    private async Task LoseAllAndDamageEndAsync()
    {
        await _cluster[0].WaitUntilAsync("the archive", () => new(Pieces().Any(static piece => Path.GetFileName(piece).Split('-')[2] == "4")), Cancel);
        await _cluster.PutAsync(0, "late", 1);
        await LoseAllAsync();
        foreach (string piece in Pieces().Where(static piece => Path.GetFileName(piece).Split('-')[2] == "5"))
            await File.WriteAllTextAsync(piece, "damaged", Cancel);
    }

    private async Task<string> RefusesAsync(string why, params string[] flags)
    {
        CommandResult result = await _cluster.RecoverAsync(flags);
        Assert.True(result.ExitCode == 1 && result.Output.Contains(why, StringComparison.Ordinal), result.ToString());
        return result.Output;
    }

    private async Task<CommandResult> RecoversAsync(params string[] flags)
    {
        CommandResult result = await _cluster.RecoverAsync([.. flags, "--yes"]);
        Assert.True(result.ExitCode == 0 && !result.Stdout.Contains("Still joining", StringComparison.Ordinal), result.ToString());
        return result;
    }

    private Task UntilArchivedAsync() => _cluster.UntilArchivedAsync(Deployment.All);

    private Task UntilMetricAsync(int member, string line) =>
        _cluster[member].WaitUntilAsync(line, async () => (await _cluster.PageAsync(member, "metrics"))?.Split('\n').Contains(line) == true, Cancel);
}
