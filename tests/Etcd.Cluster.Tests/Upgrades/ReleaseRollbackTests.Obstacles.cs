using System.Text.RegularExpressions;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.Upgrades;

// What docs/upgrade.md warns of: what the previous release refuses, and what it should refuse but does not.
public sealed partial class ReleaseRollbackTests
{
    [GeneratedRegex(@"(?<=^\s+)--[a-z0-9-]+", RegexOptions.Multiline)]
    private static partial Regex HelpFlag { get; }

    [Fact]
    public async Task Each_new_flag_is_documented_and_refused_by_name()
    {
        ServerProgram previous = await release.GetAsync();
        string page = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "docs", "upgrade.md"), Cancel);
        string[] added = [.. (await FlagsAsync(ServerProgram.Ours)).Except(await FlagsAsync(previous))];
        _cluster.Programs[0] = previous;

        Assert.NotEmpty(added);
        foreach (string flag in added)
        {
            Assert.Contains($"`{flag}`", page.Split("\n## Roll back")[1], StringComparison.Ordinal);
            CommandResult result = await _cluster.Launch(0, $"{flag}=1").WaitForExitAsync(Cancel);
            await _cluster.KillAsync(0);
            Assert.NotEqual(0, result.ExitCode);
            Assert.Contains($"flag provided but not defined: {flag[1..]}", result.Stderr, StringComparison.Ordinal);
            Assert.False(Directory.Exists(_cluster.Volume(0)));
        }

        static async Task<IEnumerable<string>> FlagsAsync(ServerProgram program) =>
            HelpFlag.Matches((await CapturedProcess.RunAsync(program.Executable, ["--help"], cancellation: Cancel)).Output).Select(static m => m.Value);
    }

    [Fact]
    public async Task Empty_members_of_the_previous_release_ignore_their_archive_and_start_empty()
    {
        ServerProgram previous = await release.GetAsync();
        _cluster.Flags = ["--auto-bootstrap", $"--archive={Archive}"];
        _cluster.Variables["ETCD_AUTO_RESTORE"] = "true";
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(0, "early", 3);

        Array.Fill(_cluster.Programs, previous);
        await LoseAllVolumesAsync();

        Assert.Equal(0, await _cluster.CountAsync(0, "early"));
        Assert.Contains(_cluster[0].Lines, static line => Regex.IsMatch(line, "unrecognized environment variable.*ETCD_AUTO_RESTORE"));
    }

    [Fact]
    public async Task The_previous_release_obeys_a_forgotten_force_flag_and_removes_the_other_members()
    {
        ServerProgram previous = await release.GetAsync();
        await _cluster.StartAsync(Deployment.All);
        await _cluster.StopAsync(0);
        await _cluster.Launch(0, "--force-new-cluster").WaitForLineAsync("refused --force-new-cluster", Cancel);
        await _cluster.UntilReadyAsync(0);
        await _cluster.StopAsync(0);

        _cluster.Programs[0] = previous;
        _cluster.Launch(0, "--force-new-cluster");
        await _cluster.UntilReadyAsync(0);

        Assert.Single((await _cluster.MembersAsync(0)).Members);
    }

    [Fact]
    public async Task The_previous_release_starts_a_member_that_has_withdrawn_as_diverged()
    {
        ServerProgram previous = await release.GetAsync();
        await _cluster.StartAsync(Deployment.All);
        await _cluster.KillAsync(Deployment.All);
        _cluster.SaveVolumes(0, 1);
        await _cluster.StartAsync(Deployment.All);
        await _cluster.PutAsync(2, "late", 10);
        await _cluster.KillAsync(Deployment.All);
        _cluster.RestoreVolumes(0, 1);
        await _cluster.StartAsync(0, 1);
        await _cluster.PutAsync(0, "other", 20);
        await _cluster.Launch(2).WaitForLineAsync("does not fit its cluster", Cancel);
        await _cluster.KillAsync(2);

        _cluster.Programs[2] = previous;
        await _cluster.Launch(2).WaitForLineAsync("peer became active", Cancel);
    }

    [Fact]
    public async Task A_recovery_is_refused_while_a_member_runs_the_previous_release()
    {
        ServerProgram previous = await release.GetAsync();
        await _cluster.StartAsync(Deployment.All);
        await _cluster.KillAsync(Deployment.All);
        _cluster.Programs[0] = previous;
        _cluster.Launch(0);

        await _cluster.WaitUntilAsync("a refusal", async () =>
            await _cluster.RecoverAsync("--gone=m1,m2", "--yes") is { ExitCode: 1 } result
            && result.Output.Contains("It needs this release", StringComparison.Ordinal));
    }
}
