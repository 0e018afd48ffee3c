using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: a member with a copied, old or unreadable volume, or a forgotten flag, serves nothing wrong and keeps its data, and the remedy that it
/// names works. Method: processes, whose volumes an operator copies while they are down.
/// </summary>
[Collection(ClusterQueues.Restarts)]
public sealed class WrongHistoryTests : IAsyncLifetime
{
    private const string Withdrawn = "does not fit its cluster";
    private const string ForceRefused = "refused --force-new-cluster";
    private const string Force = "--force-new-cluster";

    private readonly Deployment _cluster = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(0, "early", 3);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Copies_refuse_to_start_and_can_become_a_cluster_of_their_own()
    {
        await using var staging = new Deployment();
        await _cluster.KillAsync(Deployment.All);
        Array.ForEach(Deployment.All, i => Deployment.Copy(_cluster.Volume(i), staging.Volume(i)));
        await RequireFailureAsync(staging.Launch(0), "--initial-cluster lists no member of that cluster");

        await _cluster.StartAsync(Deployment.All);
        staging.Flags = [];
        await RequireFailureAsync(staging.Launch(1), "a member of that cluster has responded there");

        // A supervisor restarts the copy, perhaps just while its original is down.
        await _cluster.KillAsync(1);
        await RequireFailureAsync(staging.Launch(1), "a member of that cluster has responded there");
        await _cluster.StartAsync(1);

        staging.Flags = ["--auto-bootstrap"];
        staging.Launch(0, Force);
        await staging.UntilReadyAsync(0);
        await RequireFailureAsync(staging.Launch(2), "make it a cluster of its own");
        Directory.Delete(staging.Volume(1), recursive: true);
        await staging.StartAsync(1);
        await staging.PutAsync(1, "staging", 1);

        Assert.Equal([staging.PeerUrl(0), staging.PeerUrl(1)], (await staging.MembersAsync(1)).Members.OrderBy(static m => m.Name).Select(static m => m.PeerURLs[0]));
        Assert.Equal((3, 0), (await staging.CountAsync(1, "early"), await _cluster.CountAsync(1, "staging")));
        Assert.Equal(3, (await _cluster.MembersAsync(0)).Members.Count);
    }

    [Fact]
    public async Task A_second_process_with_the_same_flags_displaces_nobody_and_stops()
    {
        await using var other = new Deployment();
        int member = await FollowerAsync();
        await _cluster.KillAsync(member);
        Deployment.Copy(_cluster.Volume(member), other.Volume(member));
        await _cluster.StartAsync(member);
        await Task.WhenAll(Deployment.All.Where(i => i != member).Select(i => _cluster.CountAsync(i, "early")));

        CapturedProcess copy = other.Launch(
            member,
            $"--initial-advertise-peer-urls={_cluster.PeerUrl(member)}",
            $"--initial-cluster={string.Join(',', Deployment.All.Select(i => $"m{i}={_cluster.PeerUrl(i)}"))}");
        await RequireFailureAsync(copy, "another process with the ID");

        Assert.DoesNotContain(copy.Lines, static line => line.Contains("serving client traffic", StringComparison.Ordinal));
        await _cluster.PutAsync(member, "late", 1);
    }

    [Fact]
    public async Task A_member_that_was_down_during_its_update_starts_at_its_new_url()
    {
        ulong id = (await _cluster.StatusAsync(2)).Header.MemberId;
        await _cluster.KillAsync(2);
        _cluster.Move(2);
        await _cluster.CountAsync(0, "early");
        await _cluster.CallAsync(0, (channel, call) => new Protocol.Etcdserverpb.Cluster.ClusterClient(channel).MemberUpdateAsync(new() { ID = id, PeerURLs = { _cluster.PeerUrl(2) } }, call));

        await _cluster.StartAsync(2);

        Assert.Equal(id, (await _cluster.StatusAsync(2)).Header.MemberId);
    }

    [Fact]
    public async Task A_rolled_back_member_replaces_itself_once_the_others_have_a_quorum()
    {
        int member = await FollowerAsync();
        int[] others = [.. Deployment.All.Where(i => i != member)];
        ulong id = (await _cluster.StatusAsync(member)).Header.MemberId;
        await RollBackAsync(member);
        string earlier = Directory.CreateDirectory(Path.Combine(_cluster.Volume(member), "member.rolled-back", "kept")).FullName;

        // Without the flag it only names the cause.
        _cluster.Flags = [];
        await RequireFailureAsync(_cluster.Launch(member), "but no longer has it");

        // No leader is left that could tell it again.
        _cluster.Flags = ["--auto-bootstrap"];
        await _cluster.KillAsync(others[0]);
        await _cluster.Launch(member).WaitForLineAsync("No other member is known to serve", Cancel);
        await RequireAlertAsync(member, "rolled_back");

        await _cluster.StartAsync(others[0]);
        await _cluster.UntilReadyAsync(member);
        Assert.Equal(5, await _cluster.CountAsync(member, "late"));
        Assert.NotEqual(id, (await _cluster.StatusAsync(member)).Header.MemberId);
        Assert.True(Directory.Exists(Path.Combine(_cluster.Volume(member), "member.rolled-back.2", "wal")));
        Assert.True(Directory.Exists(earlier));
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(20, 0)]
    [InlineData(20, 2)]
    public async Task A_survivor_of_two_rolled_back_members_keeps_its_data_and_can_continue_alone(int writesOfOthers, int restartsOfOthers)
    {
        // Checkpoints leave only the summary of the terms in which the histories part.
        _cluster.Flags = ["--auto-bootstrap", "--snapshot-count=4", "--snapshot-catchup-entries=2"];
        await RollBackTwoAsync();
        await _cluster.StartAsync(0, 1);
        await _cluster.PutAsync(0, "other", writesOfOthers);
        for (int i = 0; i < restartsOfOthers; i++)
        {
            await _cluster.KillAsync(0, 1);
            await _cluster.StartAsync(0, 1);
        }

        await _cluster.Launch(2).WaitForLineAsync(Withdrawn, Cancel);
        await RequireAlertAsync(2, "diverged");
        Assert.Equal((writesOfOthers, 0), (await _cluster.CountAsync(0, "other"), await _cluster.CountAsync(1, "late")));

        await _cluster.KillAsync(Deployment.All);
        _cluster.Launch(2, Force);
        await _cluster.UntilReadyAsync(2);
        Assert.Equal((10, 0), (await _cluster.CountAsync(2, "late"), await _cluster.CountAsync(2, "other")));
    }

    [Fact]
    public async Task A_survivor_that_got_its_writes_in_a_snapshot_notices_the_rollback_too()
    {
        _cluster.Flags = ["--auto-bootstrap", "--snapshot-count=4", "--snapshot-catchup-entries=2"];
        await _cluster.KillAsync(Deployment.All);
        _cluster.SaveVolumes(0, 1);
        await _cluster.StartAsync(0, 1);
        await _cluster.PutAsync(0, "late", 20);
        await _cluster.Launch(2).WaitForLineAsync("applied snapshot", Cancel);
        await _cluster.PutAsync(2, "last", 1);
        await _cluster.KillAsync(Deployment.All);

        _cluster.RestoreVolumes(0, 1);
        await _cluster.StartAsync(0, 1);
        await _cluster.PutAsync(0, "other", 40);

        await _cluster.Launch(2).WaitForLineAsync(Withdrawn, Cancel);
        await RequireAlertAsync(2, "diverged");
    }

    [Fact]
    public async Task A_survivor_that_runs_when_two_rolled_back_members_return_restores_their_writes()
    {
        await RollBackTwoAsync();

        // It would be the last to campaign.
        await _cluster.Launch(2, "--election-timeout=1500", "--initial-election-tick-advance=false", "--wait-cluster-ready-timeout=100ms")
            .WaitForLineAsync("serving client traffic", Cancel);
        await _cluster.StartAsync(0, 1);

        Assert.Equal(10, await _cluster.CountAsync(0, "late"));
    }

    [Fact]
    public async Task A_forgotten_force_flag_splits_nothing()
    {
        // The survivor need not have been in the quorum of the early writes. A linearizable read makes it catch up.
        await _cluster.CountAsync(1, "early");
        await _cluster.KillAsync(Deployment.All);
        Array.ForEach([0, 2], i => Directory.Delete(_cluster.Volume(i), recursive: true));
        _cluster.Flags = ["--auto-bootstrap", Force];
        await _cluster.StartAsync(Deployment.All);

        // Nobody answers, and the flag still does not act again.
        await _cluster.KillAsync(Deployment.All);
        foreach (int i in Deployment.All)
            await _cluster.Launch(i).WaitForLineAsync("set at the last start too", Cancel);

        await _cluster.UntilReadyAsync(Deployment.All);
        await RequireOneClusterAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Forced_start_is_refused_while_a_quorum_responds(bool allAtOnce)
    {
        _cluster.Flags = ["--auto-bootstrap", Force, "--election-timeout=1000"];
        foreach (int[] restarted in allAtOnce ? [Deployment.All] : Deployment.All.Chunk(1))
        {
            await _cluster.KillAsync(restarted);
            await _cluster.StartAsync(restarted);
        }

        await Task.WhenAll(Deployment.All.Select(i => _cluster[i].WaitForLineAsync(ForceRefused, Cancel)));
        await RequireOneClusterAsync();
    }

    [Fact]
    public async Task A_forced_start_is_refused_by_members_that_are_not_listed()
    {
        await _cluster.KillAsync(0);
        await _cluster.Launch(0, Force, $"--initial-cluster=m0={_cluster.PeerUrl(0)}").WaitForLineAsync(ForceRefused, Cancel);
        await RequireOneClusterAsync();
    }

    [Fact]
    public async Task A_flipped_bit_in_the_start_records_is_reported_as_corruption_and_blames_no_peer()
    {
        await _cluster.CountAsync(2, "early");
        await _cluster.StopAsync(2);
        string starts = Path.Combine(_cluster.Volume(2), "member", "STARTS");
        byte[] content = await File.ReadAllBytesAsync(starts, Cancel);
        content[content.AsSpan().IndexOf("incarnation-"u8) + 32] ^= 1;
        await File.WriteAllBytesAsync(starts, content, Cancel);

        await RequireFailureAsync(_cluster.Launch(2), "STARTS is corrupt");

        CommandResult verified = await CtlProgram.Own.RunUtlAsync(["verify", "--data-dir", _cluster.Volume(2)], Cancel);
        Assert.True(verified.ExitCode == 1 && verified.Output.Contains("STARTS is corrupt", StringComparison.Ordinal), verified.ToString());
        File.Delete(starts);
        await _cluster.StartAsync(2);
        await RequireOneClusterAsync();
    }

    [Fact]
    [Needs("setpriv", "chown")]
    public async Task An_unreadable_volume_does_not_count_as_empty()
    {
        ulong id = (await _cluster.StatusAsync(2)).Header.MemberId;
        await _cluster.KillAsync(2);
        if (Environment.IsPrivilegedProcess)
        {
            await CapturedProcess.RunAsync("chown", ["-R", "65532", _cluster.Volume(2)], cancellation: Cancel);
            _cluster.Launcher = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"];
        }
        else if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(_cluster.Volume(2), UnixFileMode.None);
        }

        await RequireFailureAsync(_cluster.Launch(2), "denied");
        Assert.Contains((await _cluster.MembersAsync(0)).Members, m => m.ID == id);

        _cluster.Launcher = [];
        if (!OperatingSystem.IsWindows())
            File.SetUnixFileMode(_cluster.Volume(2), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

        await _cluster.StartAsync(2);
        Assert.Equal(id, (await _cluster.StatusAsync(2)).Header.MemberId);
    }

    private static async Task RequireFailureAsync(CapturedProcess process, string text)
    {
        CommandResult result = await process.WaitForExitAsync(Cancel);
        Assert.True(result.ExitCode == 1 && result.Output.Contains(text, StringComparison.Ordinal), result.ToString());
    }

    private async Task<int> FollowerAsync() => await _cluster.StatusAsync(0) is var status && status.Leader == status.Header.MemberId ? 1 : 0;

    private async Task RollBackAsync(int member)
    {
        await _cluster.KillAsync(member);
        _cluster.SaveVolumes(member);
        await _cluster.StartAsync(member);
        await _cluster.PutAsync(member, "late", 5);
        await _cluster.KillAsync(member);
        _cluster.RestoreVolumes(member);
    }

    /// <summary>Leaves all members down, and the late keys only on the last. Both histories continue with the same term.</summary>
    private async Task RollBackTwoAsync()
    {
        await _cluster.KillAsync(Deployment.All);
        _cluster.SaveVolumes(0, 1);
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(2, "late", 10);
        await _cluster.KillAsync(Deployment.All);
        _cluster.RestoreVolumes(0, 1);
    }

    private async Task RequireAlertAsync(int member, string cause)
    {
        string alert = $"etcd_server_unavailable{{cause=\"{cause}\"}} 1";
        await _cluster[member].WaitUntilAsync(alert, async () => (await _cluster.PageAsync(member, "metrics"))?.Contains(alert, StringComparison.Ordinal) == true, Cancel);
        Assert.Contains($"etcd_server_state{{state=\"{cause}\"}} 1", await _cluster.PageAsync(member, "metrics"), StringComparison.Ordinal);
        Assert.NotNull(await _cluster.PageAsync(member, "livez"));
        Assert.Null(await _cluster.PageAsync(member, "readyz"));
    }

    private async Task RequireOneClusterAsync()
    {
        await _cluster.PutAsync(0, "late", 1);
        foreach (int i in Deployment.All)
            Assert.Equal((3, 3, 1), ((await _cluster.MembersAsync(i)).Members.Count, await _cluster.CountAsync(i, "early"), await _cluster.CountAsync(i, "late")));
    }
}
