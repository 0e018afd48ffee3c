using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Config;

/// <summary>Goal: the flags, output and exit codes of <c>etcdctl config</c>. Each test starts with an import at revision 2.</summary>
public sealed class ConfigCommandTests : IAsyncLifetime
{
    private const string Import = "config import app - --format env";

    private CtlTestMember _member = null!;

    public async ValueTask InitializeAsync()
    {
        _member = await CtlTestMember.StartAsync();
        using var folder = new TempFolder();
        await _member.AskAsync("config", "import", "app", folder.Write("a.json", """{"Limit": 1, "Db": {"Password": "x y"}}"""), "--author=ann");
    }

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact]
    public async Task Diff_and_dry_run_write_nothing_and_mask_secrets()
    {
        const string Diff = "app/Db/Password: (secret) -> (none)\napp/Limit: \"1\" -> \"2\"\n2 settings would change, compared with revision 2\n";
        Assert.Equal(Diff, await RunAsync(0, $"{Import} --prune --dry-run", "Limit=2"));
        Assert.Equal(Diff, await RunAsync(7, "config diff app - --format yaml", "Limit: 2"));
        Assert.Contains("\"x y\"", await RunAsync(7, "config diff app - --format env --show-secrets", "Limit=1"));
        Assert.Equal(
            """{"revision":2,"changes":[{"key":"app/Db/Password","masked":true,"old":""}]}""" + "\n",
            await RunAsync(7, "config diff app - --format env -w json", "Limit=1"));
        await RunAsync(0, "config diff app - --format env --ignore-extra", "Limit=1");
        Assert.Contains("Warning: A is null", await RunAsync(0, "config import app - --format yaml", "A:"));

        Assert.Equal("{\n  \"Db\": {\n    \"Password\": \"x y\"\n  },\n  \"Limit\": 1\n}\n", await RunAsync(0, "config export app"));
        Assert.Equal("Db:\n  Password: \"x y\"\nLimit: 1\n", await RunAsync(0, "config export app --format yaml"));
        Assert.Equal("Db__Password='x y'\nLimit=1\n", await RunAsync(0, "config export app --format env"));
    }

    [Fact]
    public async Task A_seed_follows_its_file_but_keeps_and_names_a_manual_edit()
    {
        const string Seed = "config seed shop - --format env --author ann";
        Assert.DoesNotContain("hunter", await RunAsync(0, Seed, "Price=1\nColor=red\nOld=1\nPassword=hunter"));
        await RunAsync(0, "put shop/Price 99");

        string output = await RunAsync(0, Seed, "Price=2\nColor=blue");

        Assert.Contains("shop/Color: \"red\" -> \"blue\"\n", output);
        Assert.Contains("Warning: Price was changed in etcd", output);
        Assert.Equal("Color=blue\nPrice=99\n", await RunAsync(0, "config export shop --format env"));
        Assert.Contains("ann  Seed from standard input", await RunAsync(0, "config history shop"));

        // As when "kubectl exec" lacks its -i.
        Assert.Contains("it is empty", await RunAsync(1, Seed));
        Assert.Contains("\"changes\":[]", await RunAsync(0, $"{Seed} -w json", "Price=99\nColor=blue"));
        Assert.Contains("shop/Price: \"99\" -> \"3\"", await RunAsync(0, Seed, "Price=3\nColor=blue"));
    }

    [Fact]
    public async Task The_status_fails_while_an_instance_lacks_a_key_that_it_uses()
    {
        await RunAsync(0, """put config-status/Shop/a/1 {"service":"Shop","instance":"a","layers":["app/"],"revision":2,"sealing":"""
            + """{"keys":[],"used":["k"],"mapping":[]}}""");

        Assert.Contains("MISSING on 1", await RunAsync(1, "config status app"));
        Assert.Contains("\"failure\":\"unhealthy\"", await RunAsync(1, "config status app -w json"));
    }

    [Fact]
    public async Task A_diff_shows_whether_the_host_or_the_password_changes()
    {
        await RunAsync(0, Import, "ConnectionStrings__Db=Host=a;Password=hunter");

        Assert.Contains("\"Host=a;Password=(secret)\" -> \"Host=b;Password=(secret)\"", await RunAsync(0, Import, "ConnectionStrings__Db=Host=b;Password=hunter"));
        Assert.Contains(
            "\"new\":\"\",\"old_masked\":\"Host=b;Password=(secret)\",\"new_masked\":\"Host=c;Password=(new secret)\"",
            await RunAsync(0, $"{Import} -w json", "ConnectionStrings__Db=Host=c;Password=next"));
    }

    [Theory]
    [InlineData("simple", "hunter")]
    [InlineData("table", "hunter")]
    [InlineData("json", "aHVudGVy")]
    [Trait("Category", "CI")]
    public async Task The_preview_of_a_rollback_masks_secrets_also_in_the_history(string format, string secret)
    {
        await RunAsync(0, Import, "Db__Password=hunter\nT__0__RequestHeader=X-Api-Key\nT__0__Set=hunter");

        Assert.DoesNotContain(secret, await RunAsync(0, $"rollback --all --to 2 --dry-run -w {format}"));
        Assert.Contains(secret, await RunAsync(0, $"rollback --all --to 2 --dry-run -w {format} --show-secrets"));
    }

    [Fact]
    public async Task An_import_warns_only_about_the_secrets_that_it_stores_in_clear()
    {
        const string Settings = "Db__Password=hunter\nApiKey=\nConnectionStrings__Db=Host=a\nT__0__RequestHeader=X-Region\nT__0__Set=north";

        string output = await RunAsync(0, Import, Settings);

        Assert.StartsWith("Db:Password looks like a secret", Assert.Single(output.Split("Warning: ").Skip(1)));
        Assert.DoesNotContain("hunter", output);
        Assert.DoesNotContain("Warning", await RunAsync(0, Import, Settings));
    }

    [Theory]
    [InlineData("import", 0)]
    [InlineData("seed", 0)]
    [InlineData("diff", 7)]
    public async Task A_setting_that_is_marked_as_no_secret_gets_no_warning(string command, int exitCode)
    {
        string output = await RunAsync(exitCode, $"config {command} config/ - --format env --in-clear maps:apiKey", "Maps__ApiKey=pk7Hq2\nDb__Password=hunter");

        Assert.StartsWith("Db:Password looks like a secret", Assert.Single(output.Split("Warning: ").Skip(1)));
    }

    [Fact]
    public async Task Purge_removes_old_values_and_names_the_remaining_copies()
    {
        await RunAsync(0, Import, "Db__Password=next\nLimit=2");
        await RunAsync(ExitCodes.BadArguments, "config purge app --setting=");
        Assert.Contains("Nothing was purged", await RunAsync(1, "config purge ap"));
        Assert.Equal("app/Db/Password\napp/Limit\nold values of 2 settings would be purged\n", await RunAsync(0, "config purge app --dry-run"));

        Assert.Matches(
            "(?s)1 setting purged.*current value of app/Db/Password.*compaction 5\n.*WAL.*archive.*last known good",
            await RunAsync(0, "config purge app --setting Db:Password"));

        await RunAsync(0, "compaction 5");
        await RunAsync(0, Import, "Limit=3");
        Assert.DoesNotContain("x y", await RunAsync(0, "get --prefix app"));
    }

    [Fact]
    public async Task A_shorter_list_is_a_difference_even_if_extra_settings_are_ignored()
    {
        await RunAsync(0, "config import app - --format yaml", "Origins: [a, old]");

        const string Deletion = "app/Origins/1: \"old\" -> (none)\n";
        Assert.StartsWith(Deletion, await RunAsync(7, "config diff app - --format yaml --ignore-extra", "Origins: [a]"));
        Assert.StartsWith(Deletion, await RunAsync(0, "config import app - --format yaml", "Origins: [a]"));
    }

    [Fact]
    public async Task Import_and_diff_print_warnings()
    {
        Assert.Contains("Warning: URL refers to a variable", await RunAsync(7, "config diff app - --format env", "URL=https://${HOST}/api"));
        Assert.Contains("Warning: URL refers to a variable", await RunAsync(0, Import, "URL=https://${HOST}/api"));
    }

    [Fact]
    public async Task A_plain_put_blocks_a_reviewed_import_and_can_be_reverted()
    {
        await RunAsync(0, "put app/Limit 500");
        Assert.Contains("'app/Limit' changed after revision 2", await RunAsync(1, $"{Import} --if-unchanged-since 2", "Limit=2"));
        Assert.Equal("revision 3  made outside\n  app/Limit: \"1\" -> \"500\"\n", await RunAsync(0, "config history app --limit 1"));
        Assert.Contains("Use --force", await RunAsync(1, "config revert app 2"));
        await RunAsync(0, "config revert app 2 --force --dry-run");

        Assert.Equal(
            "app/Limit: \"500\" -> \"1\"\nStored unchecked. No running instance reports that it reads these settings.\n1 setting changed at revision 5\n",
            await RunAsync(0, "config revert app 3 -m Typo --author bob"));
        Assert.Matches(@"(?s)^revision 5  \S+Z  bob  Typo\n.*ann  Import a.json\n.*\(secret\)", await RunAsync(0, "config history app"));
        Assert.Contains("""{"revision":3,"outside":true,"changes":[{""", await RunAsync(0, "config history app -w json"));
    }

    [Fact]
    public async Task Wait_fails_unless_every_instance_applied()
    {
        const string Report = """put config-status/Shop/a/1 {"service":"Shop","instance":"a","layers":["app/"],"revision":2""";
        Assert.Contains("no instance reports", await RunAsync(1, $"{Import} --wait", "Limit=1"));
        await RunAsync(0, Report + "}");
        Assert.EndsWith("1 of 1 instances applied\n", await RunAsync(0, $"{Import} --wait", "Limit=1"));
        Assert.Equal(
            "Shop a: runs revision 2\napp/Db/Password: unknown (the instance reports no facts) on Shop a\n"
            + "app/Limit: unknown (the instance reports no facts) on Shop a\n1 of 1 instances applied\n",
            await RunAsync(0, "config status app"));
        Assert.Matches("(?s)pending.*timed out.*config revert app/ 4\n", await RunAsync(1, $"{Import} --wait --wait-timeout 1ms", "Limit=500"));

        await RunAsync(0, Report + ""","rejectedRevision":4,"reason":"Range"}""");
        Assert.Contains("1 of 1 instances rejected the settings: Range", await RunAsync(1, $"{Import} --wait", "Limit=500"));
        Assert.StartsWith("Shop a: runs revision 2, rejected 4: Range\n", await RunAsync(1, "config status app"));
        Assert.Matches("\"rejected_revision\":4.*\"failure\":\"rejected\"", await RunAsync(1, "config status app -w json"));
    }

    [Fact]
    public async Task An_instance_with_only_an_old_value_is_not_called_applied()
    {
        await RunAsync(0, """put config-status/Shop/a/1 {"service":"Shop","instance":"a","layers":["app/"],"revision":4,"facts":{"keys":"""
            + """{"app/Limit":[{"kind":"OldValue","detail":"IOptions<Shop>"}]}}}""");

        Assert.EndsWith(
            "app/Color: in effect on Shop a\napp/Limit: IOptions<Shop> still has the old value on Shop a\n0 of 1 instances applied, 1 with an old value\n",
            await RunAsync(0, $"{Import} --wait", "Limit=2\nColor=red"));
        Assert.Matches("""^{"applied":\[\].*"needs_restart":\[{.*"key":"app/Limit","effect":"needs_restart",.*"facts":\[{"fact":"old_value",""", await RunAsync(0, "config status app -w json"));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Mistakes_write_nothing()
    {
        string[] badArguments =
        [
            "config import app", "config import  a.json", "config import a.json app", "config revert app last", "config export app --format xml",
            $"{Import} --wait-timeout 1s", $"{Import} --if-unchanged-since 0",
        ];
        foreach (string line in badArguments)
            await RunAsync(ExitCodes.BadArguments, line, "Limit=2");
        await RunAsync(ExitCodes.BadFeature, $"{Import} -w table", "Limit=2");
        await RunAsync(ExitCodes.Io, "config import app missing.json");
        Assert.Contains("unknown command \"imprt\"", await RunAsync(1, "config imprt app a.json"));
        Assert.Contains("before it is at revision 2", await RunAsync(1, "config revert app 9"));
        Assert.Contains("no history of ap/", await RunAsync(0, "config history ap"));
        Assert.Contains("it is empty", await RunAsync(1, $"{Import} --prune"));
        Assert.Contains("has no settings", await RunAsync(1, $"{Import} --prune", "# Limit=1"));
        Assert.Contains("has no settings", await RunAsync(1, $"{Import} --prune --dry-run", "# Limit=1"));
        Assert.Contains("2 settings would change", await RunAsync(7, "config diff app - --format json", "{}"));
        Assert.Contains("as one document", await RunAsync(1, Import, "Limit=" + new string('x', 3_000_000)));

        Assert.StartsWith("revision 2 ", await RunAsync(0, "config history app"));
    }

    private async Task<string> RunAsync(int exitCode, string line, string input = "")
    {
        CommandResult result = await _member.RunAsync(line.Split(' '), input);
        Assert.True(result.ExitCode == exitCode, $"{line} exited with {result.ExitCode}: {result.Stderr}");
        return result.Stdout + result.Stderr;
    }
}
