using System.Text.Json.Nodes;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Cluster;

/// <summary>Goal: the commands for members do what etcdctl 3.5.16 does not have; the rest is in the transcripts of Etcd.Interop.Tests. Method: a member in this process.</summary>
public sealed class ClusterCommandTests : IAsyncLifetime
{
    private CtlTestMember _member = null!;

    public async ValueTask InitializeAsync() => _member = await CtlTestMember.StartAsync();

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Fact]
    public async Task A_downgrade_is_asked_for_and_taken_back()
    {
        Assert.Equal("Downgrade validate success, cluster version 3.7\n", await _member.AskAsync("downgrade", "validate", "3.6"));
        Assert.Equal("Downgrade enable success, cluster version 3.7\n", await _member.AskAsync("downgrade", "enable", "3.6"));
        Assert.Contains("\"DowngradeTargetVersion\" : \"3.6.0\"\n\"DowngradeEnabled\" : true\n", await _member.AskAsync("endpoint", "status", "-w", "fields"), StringComparison.Ordinal);
        // The members agree on the lower version some seconds after the command.
        Assert.Matches("^Downgrade cancel success, cluster version 3\\.[67]\n$", await _member.AskAsync("downgrade", "cancel"));
    }

    [Theory]
    [InlineData("TARGET_VERSION not provided", "downgrade", "validate")]
    [InlineData("target version not provided", "downgrade", "enable", "")]
    [InlineData("too many arguments", "downgrade", "enable", "3.6", "3.5")]
    [InlineData("too many arguments, did you mean --peer-urls=http://localhost:1", "member", "add", "x", "http://localhost:1")]
    [InlineData("member peer urls not provided", "member", "add", "x")]
    [Trait("Category", "CI")]
    public async Task Wrong_arguments_are_named(string cause, params string[] arguments) =>
        Assert.Equal(new CommandResult(128, "", $"Error: {cause}\n"), await _member.RunAsync(arguments));

    [Theory]
    [InlineData("127.0.0.1:2380", "parse \"127.0.0.1:2380\": first path segment in URL cannot contain colon")]
    [InlineData("localhost:2380", "URL scheme must be http, https, unix, or unixs: localhost:2380")]
    [InlineData("http://localhost", "URL address does not have the form \"host:port\": http://localhost")]
    [InlineData("http://localhost:1/", "URL must not contain a path: http://localhost:1/")]
    [InlineData("http://localhost:1,https://[::1]", "URL address does not have the form \"host:port\": https://[::1]")]
    public async Task A_url_that_no_member_can_have_is_not_sent(string urls, string cause) =>
        Assert.Equal(new CommandResult(1, "", $"Error: {cause}\n"), await _member.RunAsync(["member", "add", "x", $"--peer-urls={urls}"]));

    [Fact]
    [Trait("Category", "CI")]
    public async Task Commands_that_save_to_one_file_at_once_do_not_harm_each_other()
    {
        await _member.AskAsync("put", "k", new string('v', 100_000));
        DirectoryInfo folder = Directory.CreateTempSubdirectory("snapshot-");
        string file = Path.Combine(folder.FullName, "saved.db");
        for (int round = 0; round < 10; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => Task.Run(() => _member.AskAsync("snapshot", "save", file))));
            Assert.StartsWith("\"Hash\" : ", await _member.AskAsync("snapshot", "status", file, "-w", "fields"), StringComparison.Ordinal);
            Assert.Equal([file], Directory.GetFiles(folder.FullName));
        }

        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Snapshot_save_deletes_partial_files_left_by_a_killed_command()
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("snapshot-");
        string file = Path.Combine(folder.FullName, "saved.db");
        string[] left = [file + ".part", file + ".0123abcd.part"];
        string[] others = [file + ".89abcdef.part", file + ".new.0123abcd.part", Path.Combine(folder.FullName, "saved.part")];
        foreach (string one in (string[])[.. left, .. others])
        {
            await File.WriteAllTextAsync(one, "", TestContext.Current.CancellationToken);
            File.SetLastWriteTimeUtc(one, DateTime.UtcNow.AddDays(-1));
        }

        // This one is being written.
        await using (new FileStream(others[0], FileMode.Open, FileAccess.Write, FileShare.None))
            await _member.AskAsync("snapshot", "save", file);

        Assert.Equal([file, .. others], Directory.GetFiles(folder.FullName).Order(StringComparer.Ordinal));
        folder.Delete(recursive: true);
    }

    [Fact]
    [Needs("mkfifo")]
    public async Task A_snapshot_replaces_no_pipe()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "there are no such files");
        DirectoryInfo folder = Directory.CreateTempSubdirectory("snapshot-");
        string file = Path.Combine(folder.FullName, "saved.db");
        await CapturedProcess.RunAsync("mkfifo", [file], cancellation: TestContext.Current.CancellationToken);

        CommandResult refused = await _member.RunAsync(["snapshot", "save", file]);
        Assert.Equal(5, refused.ExitCode);
        Assert.Contains("not a regular file", refused.Stderr, StringComparison.Ordinal);
        Assert.Equal([file], Directory.GetFileSystemEntries(folder.FullName));
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Ids_are_text_in_json_if_they_are_asked_for_in_hexadecimal()
    {
        string id = (await _member.AskAsync("member", "list")).Split(',')[0];
        JsonNode list = JsonNode.Parse(await _member.AskAsync("member", "list", "-w", "json", "--hex"))!;
        Assert.Equal(id, list["members"]![0]!["ID"]!.GetValue<string>());
        Assert.Equal(id, list["header"]!["member_id"]!.GetValue<string>());
    }

    [Fact]
    public async Task An_endpoint_that_is_gone_is_named_beside_the_others()
    {
        string gone = $"127.0.0.1:{FreePorts.Take()}";
        string[] both = ["--endpoints", $"{_member.Endpoint},{gone}"];

        CommandResult status = await Ctl.RunAsync(["endpoint", "status", .. both]);
        Assert.Equal(1, status.ExitCode);
        Assert.StartsWith(_member.Endpoint + ", ", status.Stdout, StringComparison.Ordinal);
        Assert.Contains($"Failed to get the status of endpoint {gone} (", status.Stderr, StringComparison.Ordinal);

        CommandResult health = await Ctl.RunAsync(["endpoint", "health", .. both]);
        Assert.Equal(1, health.ExitCode);
        Assert.StartsWith($"{_member.Endpoint} is healthy: successfully committed proposal: took = ", health.Stdout, StringComparison.Ordinal);
        Assert.Contains($"{gone} is unhealthy: failed to commit proposal: ", health.Stderr, StringComparison.Ordinal);
        Assert.EndsWith("Error: unhealthy cluster\n", health.Stderr, StringComparison.Ordinal);

        Assert.Equal("null\n", (await Ctl.RunAsync("endpoint", "status", "--endpoints", gone, "-w", "json")).Stdout);
    }

    [Fact]
    public async Task All_members_may_be_asked_for_before_the_subcommand() =>
        Assert.StartsWith($"http://{_member.Endpoint}, ", await _member.AskAsync("endpoint", "--cluster", "status"), StringComparison.Ordinal);

    [Fact]
    public async Task A_snapshot_is_saved_whole_or_not_at_all()
    {
        await _member.AskAsync("put", "k", "v");
        string folder = Directory.CreateTempSubdirectory("etcdctl-").FullName;
        try
        {
            string file = Path.Combine(folder, "backup.db");
            Assert.Equal($"Snapshot saved at {file}\nServer version 3.7.0\n", await _member.AskAsync("snapshot", "save", file));
            Assert.StartsWith("\"Hash\" : ", await _member.AskAsync("snapshot", "status", file, "-w", "fields"), StringComparison.Ordinal);

            CommandResult refused = await _member.RunAsync(["snapshot", "save", folder]);
            Assert.Equal(5, refused.ExitCode);
            Assert.EndsWith($"Error: could not rename {folder}.part to {folder} (rename {folder}.part {folder}: file exists)\n", refused.Stderr, StringComparison.Ordinal);
            Assert.Equal([file], Directory.GetFiles(folder));

            CommandResult several = await Ctl.RunAsync("snapshot", "save", file, "--endpoints", "a:1,b:1");
            Assert.Equal(new CommandResult(5, "", "Error: snapshot must be requested to one selected node, not multiple [a:1 b:1]\n"), several);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
