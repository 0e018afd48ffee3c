using Etcd.TestKit.Processes;

namespace Etcd.Utl.Tests.Migration;

/// <summary>Goal: folders change their version as by etcdutl 3.7.1 (etcdutl/migrate_command.go), and a failure changes nothing.</summary>
public sealed class MigrateTests
{
    [Fact]
    public async Task A_folder_of_etcd_changes_its_version_and_nothing_else()
    {
        using var folder = new DataDirectoryFixture("etcd-cut-3.7.1");
        string hash = await Utl.SucceedAsync("hashkv", folder.Database);
        foreach ((string target, string recorded) in ((string, string)[])[("3.6", "3.6.0"), ("3.5", ""), ("3.7", "3.7.0"), ("3.7", "3.7.0")])
        {
            CommandResult result = await Utl.RunAsync("migrate", "--data-dir", folder.DataDir, "--target-version", target);
            Assert.True(result.ExitCode == 0 && result.Stderr.Contains("storage version", StringComparison.Ordinal), result.ToString());
            Assert.Equal(recorded, (await Utl.SucceedAsync("snapshot", "status", folder.Database)).TrimEnd('\n').Split(", ")[4]);
            Assert.Equal(hash, await Utl.SucceedAsync("hashkv", folder.Database));
        }

        // The member still goes on from there.
        Assert.Contains("no corruption found", await Utl.SucceedAsync("verify", "--data-dir", folder.DataDir), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(128, "wrong target version format, expected \"X.Y\", got \"3\"", "3")]
    [InlineData(128, "wrong target version format, expected \"X.Y\", got \"3.6.0\"", "3.6.0")]
    [InlineData(128, "failed to parse target version: strconv.ParseInt: parsing \"x\": invalid syntax", "3.x")]
    [InlineData(128, "failed to parse target version: Arithmetic operation resulted in an overflow.", "3.4294967301")]
    [InlineData(128, "target version \"3.4\" not supported. Minimal \"3.5\"", "3.4")]
    [InlineData(1, "cannot create migration plan: version \"3.8.0\" is not supported", "3.8")]
    [InlineData(1, "cannot create migration plan: changing major storage version is not supported", "4.0")]
    [Trait("Category", "CI")]
    public async Task A_wrong_version_is_refused(int exitCode, string reason, string target)
    {
        using var folder = new DataDirectoryFixture("etcd-cut-3.7.1");
        IReadOnlyList<string> before = folder.Content();
        await Utl.FailAsync(exitCode, $"Error: {reason}\n", "migrate", "--data-dir", folder.DataDir, "--target-version", target);
        Assert.Equal(before, folder.Content());
    }

    [Fact]
    public async Task Force_records_any_version()
    {
        using var folder = new DataDirectoryFixture("etcd-cut-3.7.1");
        await Utl.SucceedAsync("migrate", "--data-dir", folder.DataDir, "--target-version", "3.8", "--force");
        Assert.EndsWith(", 3.8.0\n", await Utl.SucceedAsync("snapshot", "status", folder.Database), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("3.5", "")]
    [InlineData("3.6", "3.6.0")]
    [InlineData("3.7", "3.7.0")]
    public async Task From_a_folder_of_this_server_a_new_one_is_made(string target, string recorded)
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        IReadOnlyList<string> before = folder.Content();
        string output = folder.Beside("etcd");
        string said = await Utl.SucceedAsync("migrate", "--data-dir", folder.DataDir, "--target-version", target, "--output-dir", output);
        Assert.Contains($"--data-dir {output}", said, StringComparison.Ordinal);
        Assert.Equal(before, folder.Content());
        string database = Path.Combine(output, "member", "snap", "db");
        Assert.Equal("4145871619, 12433, 9000\n", await Utl.SucceedAsync("hashkv", database));
        Assert.Equal(recorded, (await Utl.SucceedAsync("snapshot", "status", database)).TrimEnd('\n').Split(", ")[4]);
        Assert.Contains("no corruption found", await Utl.SucceedAsync("verify", "--data-dir", output), StringComparison.Ordinal);
        await Utl.FailAsync(1, $"{output} is not empty", "migrate", "--data-dir", folder.DataDir, "--target-version", target, "--output-dir", output);
    }

    [Fact]
    public async Task Leftovers_of_an_interrupted_migration_are_replaced()
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        string output = folder.Beside("etcd");
        string left = Path.Combine(output, "member.part", "snap");
        Directory.CreateDirectory(left);
        await File.WriteAllTextAsync(Path.Combine(left, "db.tmp"), "half", TestContext.Current.CancellationToken);
        await Utl.SucceedAsync("migrate", "--data-dir", folder.DataDir, "--target-version", "3.5", "--output-dir", output);
        Assert.Equal(["member"], Directory.EnumerateFileSystemEntries(output).Select(Path.GetFileName));
    }

    [Theory]
    [InlineData("member/store/0000000000000001.seg", 100_000)]
    [InlineData("member/wal/0000000000000000-0000000000000000.wal", 300_000)]
    public async Task Corrupt_data_is_not_migrated_and_leaves_no_output(string file, long offset)
    {
        using var folder = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        folder.Damage(file, offset);
        IReadOnlyList<string> before = folder.Content();
        await Utl.FailAsync(
            1, Path.GetFileName(file), "migrate", "--data-dir", folder.DataDir, "--target-version", "3.5", "--output-dir", folder.Beside("etcd"));
        Assert.Equal(before, folder.Content());
        Assert.Equal(["data"], Directory.EnumerateFileSystemEntries(folder.Beside("")).Select(Path.GetFileName));
    }

    [Fact]
    public async Task Each_kind_of_folder_has_its_own_flags()
    {
        using var ours = new DataDirectoryFixture(DataDirectoryFixture.OfThisServer);
        using var etcds = new DataDirectoryFixture("etcd-restored");
        await Utl.FailAsync(128, "name a new directory for etcd with --output-dir", "migrate", "--data-dir", ours.DataDir, "--target-version", "3.5");
        await Utl.FailAsync(
            128, "--force is only for etcd data directories", "migrate", "--data-dir", ours.DataDir, "--target-version", "3.5", "--output-dir", ours.Beside("x"), "--force");
        await Utl.FailAsync(
            128, "--output-dir is only for Etcd.Server data directories", "migrate", "--data-dir", etcds.DataDir, "--target-version", "3.5", "--output-dir", etcds.Beside("x"));
    }
}
