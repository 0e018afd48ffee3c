using System.Text.RegularExpressions;
using Etcd.TestKit.Processes;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: whatever a second site does with production's archive, production keeps serving, and no restore picks a side. Method: two
/// one-member deployments with the same settings, and a ledger of each one's writes.
/// </summary>
public sealed class SecondSiteTests : IAsyncLifetime
{
    private const string Waits = "has data. If these members' volumes are only missing";
    private const string Alert = "the archive has another history";

    private readonly Deployment _production = new();
    private readonly Deployment _site = new();
    private readonly Ledger _written = new("production");
    private readonly Ledger _drilled = new("drill");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Archive => _production.Volume(0) + ".archive";

    public async ValueTask InitializeAsync()
    {
        Use(_production, Archive);
        Use(_site, Archive);
        await _production.StartAsync(0);
        await _written.WriteAsync(_production, 0, 3);
        await _production.UntilArchivedAsync(0);
    }

    public async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        await _production.DisposeAsync();
    }

    [Fact]
    public async Task An_old_drill_in_a_copy_of_the_archive_is_never_restored_instead_of_production()
    {
        string copy = Archive + ".copy";
        Use(_site, copy);
        await _production.StopAsync(0);
        Deployment.Copy(Archive, copy);
        await RestoreSiteAsync();
        await _site.StopAsync(0);
        _site.DeleteVolumes(0);
        await _production.StartAsync(0);
        await _written.WriteAsync(_production, 0, 50);
        await _production.StopAsync(0);
        foreach (string timeline in Directory.GetDirectories(Archive))
            Deployment.Copy(timeline, Path.Combine(copy, Path.GetFileName(timeline)));

        await _site.Launch(0).WaitForLineAsync(Waits, Cancel);
        CommandResult asked = await _site.RecoverAsync("--yes");
        CommandResult offline = await CtlProgram.Own.RunUtlAsync(["archive", "restore", copy, "--snapshot", copy + ".db"], Cancel);

        Assert.All([asked, offline], static result => Assert.True(
            result.ExitCode == 1 && Regex.IsMatch(result.Output, @"several histories.*\n.* 54\b.*\n.*forked at revision 4 of"), result.ToString()));
        await _site.RequireRecoveryAsync($"--timeline={TimelineOf(asked.Output)}");
        await _written.RequireAllAsync(_site, 0);
        await _drilled.RequireNoneAsync(_site, 0);
    }

    [Fact]
    public async Task A_site_that_restores_while_production_is_frozen_raises_an_alert_and_the_next_restore_asks()
    {
        _production[0].Send(Signal.Stop);
        await RestoreSiteAsync();
        _production[0].Send(Signal.Continue);
        await _written.WriteAsync(_production, 0, 160);

        await Task.WhenAll(_production[0].WaitForLineAsync(Alert, Cancel), _site[0].WaitForLineAsync(Alert, Cancel));
        Assert.Contains("archive-conflict", (await _production.DiagnoseAsync()).Codes);
        await _written.WriteAsync(_production, 0, 1);
        await _site.StopAsync(0);
        await _production.StopAsync(0);
        _production.DeleteVolumes(0);
        await _production.Launch(0).WaitForLineAsync(Waits, Cancel);
        CommandResult asked = await _production.RecoverAsync("--yes");

        Assert.True(asked.ExitCode == 1 && asked.Output.Contains("several histories", StringComparison.Ordinal), asked.ToString());
        await _production.RequireRecoveryAsync($"--timeline={TimelineOf(asked.Output)}");
        await _written.RequireAllAsync(_production, 0);
    }

    [Fact]
    public async Task A_second_installation_does_not_take_over_while_production_is_stopped()
    {
        await _site.Launch(0).WaitForLineAsync(Waits, Cancel);

        // This command outlasts the time after which an archive counts as quiet.
        await _production.StopAsync(0);
        Assert.Contains("Nothing was changed", (await _site.RecoverAsync()).Output, StringComparison.Ordinal);
        await _site.RequireWithdrawalAsync("waiting", 0);

        await _production.StartAsync(0);
        await _written.WriteAsync(_production, 0, 1);
        await _written.RequireAllAsync(_production, 0);
        CommandResult refused = await _site.RecoverAsync("--yes");
        Assert.True(refused.ExitCode == 1 && refused.Output.Contains("still writing to the archive", StringComparison.Ordinal), refused.ToString());
    }

    [Fact]
    [Needs("env", "faketime")]
    public async Task Production_serves_on_when_it_reaches_an_archive_that_a_site_with_a_fast_clock_has_restored()
    {
        string link = Archive + ".link";
        await _production.StopAsync(0);
        Directory.CreateSymbolicLink(link, Archive);
        Use(_production, link);
        await _production.StartAsync(0);
        Directory.Delete(link);
        await _written.WriteAsync(_production, 0, 5);
        _site.Launcher = ["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1", "FAKETIME=+5m", "DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0"];
        await RestoreSiteAsync();
        Assert.True(string.CompareOrdinal(Path.GetFileName(Directory.GetDirectories(Archive).Max()), $"{DateTime.UtcNow.AddMinutes(1):yyyyMMdd'T'HHmmss}") > 0);

        Directory.CreateSymbolicLink(link, Archive);

        await _production[0].WaitForLineAsync(Alert, Cancel);
        await _written.WriteAsync(_production, 0, 5);
        await _written.RequireAllAsync(_production, 0);
    }

    [Fact]
    public async Task Production_waits_beside_a_drill_in_its_archive_until_the_operator_keeps_its_history()
    {
        await _production.StopAsync(0);
        await RestoreSiteAsync();
        await _site.StopAsync(0);

        await _production.Launch(0).WaitForLineAsync("etcdutl archive keep", Cancel);
        await _production.RequireWithdrawalAsync("rolled_back", 0);
        await UtlProgram.RunAsync("archive", "keep", Archive, "--timeline", Regex.Match(string.Concat(_production[0].Lines), @"archive keep \S+ --timeline ([\w.-]+)").Groups[1].Value);

        await _written.WriteAsync(_production, 0, 2);
        await _production.StopAsync(0);
        _production.DeleteVolumes(0);
        await _production.Launch(0).WaitForLineAsync(Waits, Cancel);
        await _production.RequireRecoveryAsync();
        await _written.RequireAllAsync(_production, 0);
        await _drilled.RequireNoneAsync(_production, 0);
    }

    [Fact]
    public async Task A_copy_of_an_old_volume_waits_and_writes_nothing_to_the_archive()
    {
        await _production.StopAsync(0);
        Deployment.Copy(_production.Volume(0), _site.Volume(0));
        await _production.StartAsync(0);
        await _written.WriteAsync(_production, 0, 5);
        await _production.StopAsync(0);
        string[] objects = Directory.GetFiles(Archive, "*", SearchOption.AllDirectories);

        _site.Launch(0);
        await _site.RequireWithdrawalAsync("rolled_back", 0);
        await _site.StopAsync(0);

        Assert.Equal(objects, Directory.GetFiles(Archive, "*", SearchOption.AllDirectories));
        await _production.StartAsync(0);
        await _written.RequireAllAsync(_production, 0);
    }

    private static void Use(Deployment deployment, string archive) => deployment.Flags = ["--auto-bootstrap", $"--archive={archive}", deployment.ListOf(1)];

    /// <summary>The first of the listed histories, which is the one that began first.</summary>
    private static string TimelineOf(string choices) => Regex.Match(choices, @"--timeline (\d[^)]+)\)").Groups[1].Value;

    private async Task RestoreSiteAsync()
    {
        await _site.Launch(0).WaitForLineAsync(Waits, Cancel);
        await _site.RequireRecoveryAsync();
        await _drilled.WriteAsync(_site, 0, 2);
        await _site.UntilArchivedAsync(0);
    }
}
