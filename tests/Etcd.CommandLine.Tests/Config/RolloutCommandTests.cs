using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Etcd.CommandLine.Output;
using Etcd.Configuration;
using Etcd.Ctl;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;

namespace Etcd.CommandLine.Tests.Config;

/// <summary>Goal: the flags, output and exit codes of gradual rollouts.</summary>
public sealed class RolloutCommandTests : IAsyncLifetime
{
    private const string Import = "config import app - --format env --author ann";

    private CtlTestMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await CtlTestMember.StartAsync();

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact]
    public async Task Mistakes_change_nothing()
    {
        string[] flags =
        [
            "--stages=", "--stages 0", "--stages 1,x", "--stages 50%,25%", "--stages 101%", "--stages 100%,5", "--bake 1m", "--stages 1 --bake -1s", "--check --wait",
            "--allow-untried", "--restart-with=", "--restart-with ''", "--restart-with it's", "--restart-with a\t&&\tb", "--restart-with a --stages 1",
            "--restart-with TOKEN=abc\tkubectl", "--restart-timeout 1m", "--restart-with a --restart-timeout 0s",
        ];
        foreach (string wrong in flags)
            await RunAsync(ExitCodes.BadArguments, $"{Import} {wrong}");
        Assert.Contains("No instance can take part", await RunAsync(1, $"{Import} --stages 1"));
        Assert.Contains("No instance can take part", await RunAsync(1, $"{Import} --check"));
        foreach (string command in (string[])["watch", "abort", "promote"])
            Assert.Contains("no rollout of exactly app/", await RunAsync(1, $"config {command} app"));

        Assert.Contains("no history of app/", await RunAsync(0, "config history app"));
    }

    [Theory]
    [InlineData("--stages 1,100% --bake 3m", true)]
    [InlineData("--stages 1,100% --bake 1m", false)]
    [InlineData("--stages 1,100% --bake 3m --check", false)]
    public async Task A_token_that_expires_before_the_last_stage_ends_gets_a_warning(string flags, bool warns)
    {
        using var folder = new TempFolder();
        string claims = $$"""{"sub":"pipeline","exp":{{DateTimeOffset.UtcNow.AddMinutes(5).ToUnixTimeSeconds()}}}""";
        string file = folder.Write("token", $"e30.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}.AA");

        string output = await RunAsync(1, $"{Import} {flags} --token-file {file}");

        Assert.Contains("No instance can take part", output);
        Assert.Equal(warns, output.Contains("Warning: The token expires at", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_change_is_checked_aborted_and_then_promoted()
    {
        await using var host = new RegisteredSource(source =>
            (source.AddPrefix("app/").ConnectionString, source.ReloadOnChange, source.ReportAs, source.InstanceName) = (_member.Endpoint, true, "Shop", "a"));
        IConfigurationRoot root = host.Root;
        await UntilAsync(async () => (await RunAsync(0, "config status app")).Contains("Shop a", StringComparison.Ordinal));

        Assert.Contains("1 instance accepted the candidate.", await RunAsync(0, $"{Import} --check --stages 1"));

        Task<string> aborted = RunAsync(1, $"{Import} --stages 1 --bake 1h");
        await UntilAsync(() => Task.FromResult(root["Limit"] == "2"));
        Assert.Matches("RUNNING in stage 1 of 1.*\n  app/Limit: ", await RunAsync(0, "config status app"));
        await UntilAsync(async () =>
            (await RunAsync(0, "config status app")).EndsWith("0 of 1 instances applied, 1 running a candidate\n", StringComparison.Ordinal));
        await RunAsync(0, "config abort app --author bob -m slow");
        Assert.Matches("(?s)Stage 1 of 1 .*no setting has changed: Aborted by bob: slow.*singletons may keep", await aborted);
        Assert.Contains("ABORTED, nothing changed: Aborted by bob: slow", await RunAsync(0, "config history app"));
        await UntilAsync(() => Task.FromResult(root["Limit"] is null));

        Task<string> promoted = RunAsync(0, $"{Import} --stages 1,100% --bake 1h --wait");
        await UntilAsync(() => Task.FromResult(root["Limit"] == "2"));
        await using var watch = new RunningCommand("--endpoints", _member.Endpoint, "config", "watch", "app");
        Assert.StartsWith("Checking on 1 instance of Shop.", (await watch.ReadAsync(1))[0]);
        await RunAsync(0, "config promote app");
        Assert.Matches("(?s)was promoted: there were no calls.*is skipped.*Committed at revision.*1 of 1 instances applied", await promoted);
        Assert.Equal(0, (await watch.WaitForEndAsync()).ExitCode);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_untried_key_fails_with_what_to_do()
    {
        await using var host = new RegisteredSource(source =>
            (source.AddPrefix("app/").ConnectionString, source.ReloadOnChange, source.ReportAs) = (_member.Endpoint, true, "Shop"));
        await UntilAsync(async () => (await RunAsync(0, "config status app")).Contains("Shop", StringComparison.Ordinal));

        Assert.Matches("(?s)No canary has tried app/Limit.*--restart-with.*--allow-untried", await RunAsync(1, $"{Import} --stages 1 --bake 0s"));
        Assert.Equal("", await RunAsync(0, "get app/Limit"));
        Assert.Matches("(?s)Warning: no canary has tried app/Limit.*Committed", await RunAsync(0, $"{Import} --stages 1 --bake 0s --allow-untried"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_seed_that_was_rolled_out_is_no_manual_edit_for_the_next_one()
    {
        const string Seed = "config seed app - --format env --author ann";
        await RunAsync(0, Seed, "Limit=1\nColor=red");
        await RunAsync(0, "put app/Color blue");
        await using var host = new RegisteredSource(source =>
            (source.AddPrefix("app/").ConnectionString, source.ReloadOnChange, source.ReportAs) = (_member.Endpoint, true, "Shop"));
        await UntilAsync(async () => (await RunAsync(0, "config status app")).Contains("Shop", StringComparison.Ordinal));

        await RunAsync(0, $"{Seed} --dry-run", "Limit=2\nColor=green");
        await RunAsync(1, $"{Seed} --stages 1 --bake 0s", "Limit=2\nColor=green");
        Assert.Equal("Color=blue\nLimit=1\n", await RunAsync(0, "config export app --format env"));

        Assert.Matches("(?s)Stage 1 of 1.*Committed", await RunAsync(0, $"{Seed} --stages 1 --bake 0s --allow-untried", "Limit=2\nColor=green"));
        Assert.Contains("app/Limit: \"2\" -> \"3\"", await RunAsync(0, Seed, "Limit=3\nColor=green"));
        Assert.Equal("Color=blue\nLimit=3\n", await RunAsync(0, "config export app --format env"));
    }

    [Fact]
    public async Task An_import_that_an_instance_rejects_is_stored_only_on_request()
    {
        await using var host = new RegisteredSource(source =>
            (source.AddPrefix("app/", EtcdValueFormat.Json).ConnectionString, source.ReloadOnChange, source.ReportAs) = (_member.Endpoint, true, "Shop"));
        await UntilAsync(async () => (await RunAsync(0, "config status app")).Contains("Shop", StringComparison.Ordinal));

        Assert.Matches("(?s)Nothing was written.*not valid JSON.*pass --skip-check", await RunAsync(1, Import, "Limit=2O"));
        Assert.Equal("", await RunAsync(0, "get app/Limit"));
        Assert.DoesNotContain("unchecked", await RunAsync(0, Import, "Limit=20"));
        Assert.Contains("Stored unchecked. The check was skipped.", await RunAsync(0, $"{Import} --skip-check", "Limit=2O"));
    }

    [Fact]
    public async Task Plaintext_replaces_a_sealed_value_only_on_request()
    {
        using var folder = new TempFolder();
        using var key = RSA.Create(2048);
        string value = await RunAsync(0, $"config seal Db --public-key {folder.Write("app.pem", key.ExportSubjectPublicKeyInfoPem())}", "secret");
        await RunAsync(0, Import, $"Db={value.Split('\n')[0]}");

        Assert.Equal("plaintext", await FailureAsync(Import, "Db=clear"));
        await RunAsync(0, $"{Import} --allow-plaintext", "Db=clear");
    }

    [Fact]
    public async Task A_running_rollout_is_shown_and_the_previous_file_ends_it()
    {
        await RunAsync(0, Import, "Limit=1");
        Assert.Equal("no_instances", await FailureAsync($"{Import} --check"));
        Assert.Equal("no_instances", await FailureAsync($"{Import} --wait", "Limit=1"));
        await using var host = new RegisteredSource(source =>
            (source.AddPrefix("app/").ConnectionString, source.ReloadOnChange, source.ReportAs) = (_member.Endpoint, true, "Shop"));
        IConfigurationRoot root = host.Root;
        await UntilAsync(async () => (await RunAsync(0, "config status app")).Contains("Shop", StringComparison.Ordinal));
        Task<string?> rollout = FailureAsync($"{Import} --stages 1 --bake 1h", "Limit=2\nPassword=hush");
        await UntilAsync(() => Task.FromResult(root["Limit"] == "2"));

        Assert.Matches("""(?s)of app/ by ann.*RUNNING in stage 1 of 1.*"1" -> "2".*-> \(secret\)""", await RunAsync(0, "config history app"));
        Assert.Matches("running_rollouts.*\"masked\":true,\"new\":\"\"", await RunAsync(0, "config history app -w json"));
        Assert.Contains("would end it", await RunAsync(7, "config diff app - --format env", "Limit=1"));
        Assert.Contains("would end it", await RunAsync(0, $"{Import} --dry-run", "Limit=1"));
        Assert.Equal("busy", await FailureAsync($"{Import} --stages 1", "Other=3"));
        Assert.Matches("(?s)ended_rollouts.*was ended", await RunAsync(0, $"{Import} -w json", "Limit=1"));

        Assert.Equal("conflict", await rollout);
        await RunAsync(0, "config diff app - --format env", "Limit=1");
    }

    [Fact]
    public async Task An_import_overwrites_a_manual_edit_only_on_request()
    {
        await RunAsync(0, $"{Import} --if-no-manual-edits");
        await RunAsync(0, "put app/Limit 0");

        foreach (string mode in (string[])["", " --dry-run", " --check", " --stages 1"])
            Assert.Equal("manual_edits", await FailureAsync($"{Import} --if-no-manual-edits{mode}"));
        Assert.Equal("manual_edits", await FailureAsync($"{Import} --stages 1"));
        Assert.Contains("pass --overwrite-manual-edits", await RunAsync(1, Import));
        Assert.Contains("Warning: the file overwrites a manual edit of app/Limit at revision 3", await RunAsync(0, $"{Import} --overwrite-manual-edits"));
        await RunAsync(0, $"{Import} --if-no-manual-edits", "Limit=3");
    }

    [Fact]
    public async Task A_warning_is_printed_before_the_change_that_it_is_about()
    {
        await RunAsync(0, Import);
        await RunAsync(0, "put app/Limit 0");
        using MemoryStream file = new("Limit=2"u8.ToArray()), screen = new();
        var terminal = new Terminal(new(file), new ByteOutput(screen), new ByteOutput(screen), new Dictionary<string, string>());

        await new EtcdctlCommand().RunAsync(
            ["--endpoints", _member.Endpoint, .. Import.Split(' '), "--overwrite-manual-edits"], terminal, TestContext.Current.CancellationToken);

        Assert.Matches("(?s)^Warning: the file overwrites a manual edit.*1 setting changed", Encoding.UTF8.GetString(screen.ToArray()));
    }

    [Fact]
    public async Task An_export_that_fails_prints_nothing_that_could_be_imported()
    {
        await RunAsync(0, "user add root:pw");
        await RunAsync(0, "auth enable");

        CommandResult result = await _member.RunAsync("config export app/ -w json".Split(' '), "");

        Assert.Equal((1, ""), (result.ExitCode, result.Stdout));
    }

    private async Task<string?> FailureAsync(string line, string input = "Limit=2")
    {
        CommandResult result = await _member.RunAsync($"{line} -w json".Split(' '), input);
        Assert.Equal(1, result.ExitCode);
        return (string?)JsonNode.Parse(result.Stdout.TrimEnd().Split('\n')[^1])!["failure"];
    }

    private async Task<string> RunAsync(int exitCode, string line, string input = "Limit=2")
    {
        CommandResult result = await _member.RunAsync(line.Split(' '), input);
        Assert.True(result.ExitCode == exitCode, $"{line} exited with {result.ExitCode}: {result.Stderr}");
        return result.Stdout + result.Stderr;
    }
}
