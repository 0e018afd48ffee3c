using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: if two members of three lose their disks and form a new cluster with the old IDs, the third takes nothing from it, waits, and
/// names remedies that work. Method: processes; the survivor's log and state are compared before and after.
/// </summary>
[Collection(ClusterQueues.Restarts)]
public sealed class LateSurvivorTests : IAsyncLifetime
{
    private const int Keys = 20;

    private readonly ServerCluster _cluster = ServerCluster.Create(
        ServerProgram.Ours, MemberAddresses.OnLoopback(3), "--unsafe-no-fsync", "--strict-reconfig-check=false", "--snapshot-catchup-entries=100");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private ClusterMember Survivor => _cluster.Members[2];

    private ClusterMember[] Lost => [_cluster.Members[0], _cluster.Members[1]];

    public async ValueTask InitializeAsync()
    {
        await _cluster.StartAsync(Token);
        await Load.PutAsync(_cluster, "old", Keys, Token, [Survivor]);
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task A_survivor_with_a_shorter_log_is_untouched_and_can_continue_alone()
    {
        await Survivor.KillAsync(Token);
        string before = await UtlAsync("verify", "--data-dir", Survivor.DataFolder);
        await RecreateAsync(3 * Keys);
        await Survivor.LaunchAsync();
        await RequireStopAsync();
        string[] after = (await UtlAsync("verify", "--data-dir", Survivor.DataFolder)).Split('\n');
        Assert.Equal(before.Split('\n'), after.Where(static line => !line.StartsWith("withdrawn: ", StringComparison.Ordinal)));

        await Task.WhenAll(Lost.Select(m => m.KillAsync(Token)));
        Survivor.Flags = [.. Survivor.Flags, "--force-new-cluster"];
        await Survivor.StartAsync(Token);
        await AddAgainAsync(Lost[0], [Survivor]);
        await Load.RequireAsync(Lost[0], "old", Keys, Token);
    }

    [Fact]
    public async Task A_paused_leader_with_a_longer_log_is_untouched_and_can_join_the_new_cluster()
    {
        await _cluster.MakeLeaderAsync(Lost[0], Token);
        await _cluster.MakeLeaderAsync(Survivor, Token);
        Survivor.Pause();
        await RecreateAsync(1);
        Survivor.Resume();
        await RequireStopAsync();

        await _cluster.ChangeMembersAsync(
            Lost[0], c => c.MemberRemoveAsync(new() { ID = Survivor.Id }, cancellationToken: Token).ResponseAsync, l => l.Members.Count == 2, Token);
        await AddAgainAsync(Survivor, Lost);
        await Load.RequireAsync(Survivor, "new", 1, Token);
    }

    [Fact]
    public async Task A_survivor_takes_no_snapshot_from_members_that_were_restored_from_a_backup()
    {
        string backup = Survivor.DataFolder + ".db";
        await Survivor.TerminateAsync(Token);
        await UtlAsync("snapshot", "save", backup, "--data-dir", Survivor.DataFolder, "--uncommitted=include");
        await RecreateAsync(400, member => RestoreAsync(backup, member));
        await _cluster.MakeLeaderAsync(Lost[0], Token);
        await _cluster.MakeLeaderAsync(Lost[1], Token);
        await Survivor.LaunchAsync();
        await RequireStopAsync();
    }

    [Theory]
    [InlineData(false, Traits = ["Category", "Slow"])]
    [InlineData(true)]
    public async Task A_survivor_recognizes_a_sole_founder_that_was_wiped_or_restored(bool isRestored)
    {
        ClusterMember founder = Lost[0];
        string backup = founder.DataFolder + ".db";
        await Task.WhenAll(_cluster.Members.Select(m => m.KillAsync(Token)));
        founder.Wipe();
        founder.InitialCluster = $"{founder.Name}={founder.Addresses.PeerUrl}";
        await founder.StartAsync(Token);
        await AddAgainAsync(Survivor, [founder]);

        await founder.KillAsync(Token);
        await UtlAsync("snapshot", "save", backup, "--data-dir", founder.DataFolder, "--uncommitted=include");
        founder.Wipe();
        if (isRestored)
            await RestoreAsync(backup, founder);

        await founder.StartAsync(Token);
        await Survivor.Process.WaitForLineAsync("To keep this member's data", Token);
    }

    private static Task<string> RestoreAsync(string backup, ClusterMember member) => UtlAsync(
        "snapshot", "restore", backup, "--data-dir", member.DataFolder, "--name", member.Name, "--initial-cluster", member.InitialCluster,
        "--initial-cluster-token=test", "--initial-advertise-peer-urls", member.Addresses.PeerUrl);

    private static async Task<string> UtlAsync(params string[] words)
    {
        CommandResult result = await CtlProgram.Own.RunUtlAsync(words, Token);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }

    private async Task RecreateAsync(int writes, Func<ClusterMember, Task>? restore = null)
    {
        await Task.WhenAll(Lost.Select(m => m.KillAsync(Token)));
        await Task.WhenAll(Lost.Select(async member =>
        {
            member.Wipe();
            await (restore?.Invoke(member) ?? Task.CompletedTask);
            await member.StartAsync(Token);
        }));
        await Load.PutAsync(_cluster, "new", writes, Token, Lost);
    }

    private async Task RequireStopAsync()
    {
        await Survivor.Process.WaitForLineAsync("To keep this member's data", Token);
        await Survivor.KillAsync(Token);
        string found = await UtlAsync("verify", "--data-dir", Survivor.DataFolder, "--uncommitted=include");
        Assert.Contains($", {Keys} keys", found, StringComparison.Ordinal);
        Assert.All(Lost, member => Assert.True(member.IsActive));
    }

    private async Task AddAgainAsync(ClusterMember member, ClusterMember[] running)
    {
        await _cluster.AddMemberAsync(running[0], member.Addresses.PeerUrl, isLearner: true, Token);
        member.Wipe();
        member.InitialClusterState = "existing";
        member.InitialCluster = string.Join(',', running.Append(member).Select(m => $"{m.Name}={m.Addresses.PeerUrl}"));
        await member.StartAsync(Token);
        await _cluster.WaitUntilLevelAsync(Token);
    }
}
