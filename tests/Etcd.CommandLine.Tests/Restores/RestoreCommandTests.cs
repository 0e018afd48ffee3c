using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Io.Os;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Restores;

/// <summary>
/// Goal: <c>etcdctl restore</c> gives a running member the keys of a file or of its archive, keeps what was there, and changes nothing after a mistake.
/// tests/Etcd.Cluster.Tests has a cluster.
/// </summary>
public sealed class RestoreCommandTests : IAsyncLifetime
{
    private const string Old = "color\nblue\n";
    private const string New = "color\nred\nsize\n4\n";

    private readonly TempFolder _temp = new();
    private InProcessMember _member = null!;

    private string Archive => _temp.File("archive");

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync(configure: options => options with
        {
            Archive = new ArchiveLocation(Archive, ""),
            ArchivePace = new ArchiveOptions { Interval = TimeSpan.FromMilliseconds(20) },
        });
        // It has nothing from before its first state.
        await UntilArchivedAsync(revision: 1);
        await SucceedAsync("put", "color", "blue");
        await SucceedAsync("snapshot", "save", _temp.File("old.db"));
        await SucceedAsync("put", "color", "red");
        await SucceedAsync("put", "size", "4");
        await UntilArchivedAsync(revision: 4);
    }

    public async ValueTask DisposeAsync()
    {
        await _member.DisposeAsync();
        _temp.Dispose();
    }

    [Fact]
    public async Task A_file_is_restored_and_the_keys_before_are_saved_in_another()
    {
        string saved = _temp.File("it's.db");
        string plan = await SucceedAsync("restore", _temp.File("old.db"), "--backup", saved, "--dry-run");
        Assert.Matches(@"^would replace revision 4 by revision 2 of \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ, with 1 key\n.*\nthe current state would be saved in .*it's\.db\nnot checked: .*\n$", plan);
        Assert.Equal(New, await KeysAsync());

        string[] steps = (await SucceedAsync("restore", _temp.File("old.db"), "--backup", saved)).Split('\n');
        Assert.Equal(
            [
                "all members have revision 2 with 1 key",
                $"saved the current state, revision 4, in {saved}",
                "restored: revision 6 has the keys of revision 2",
                $"to go back: etcdctl --endpoints={_member.Url} restore "
                    + (OperatingSystem.IsWindows() ? $"\"{saved}\"" : $"'{saved.Replace("'", @"'\''", StringComparison.Ordinal)}'"),
                "",
            ],
            steps);
        Assert.Equal(Old, await KeysAsync());

        JsonNode back = JsonNode.Parse(await SucceedAsync("restore", saved, "--no-backup", "-w", "json"))!;
        Assert.Equal("""{"revision":4,"keys":2,"revision_before":6,"revision_after":8}""", back.ToJsonString());
        Assert.Equal(New, await KeysAsync());
        Assert.Equal(["archive", "it's.db", "old.db"], Directory.EnumerateFileSystemEntries(_temp.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Locks_change_hands_only_in_the_exact_mode()
    {
        string revoked = (await SucceedAsync("lease", "grant", "600")).Split(' ')[1];
        await SucceedAsync("put", "lock/released", "a", $"--lease={revoked}");
        await SucceedAsync("snapshot", "save", _temp.File("locked.db"));
        await SucceedAsync("lease", "revoke", revoked);
        string live = (await SucceedAsync("lease", "grant", "600")).Split(' ')[1];
        await SucceedAsync("put", "lock/held", "b", $"--lease={live}");
        await SucceedAsync("del", "size");

        Assert.EndsWith(
            "kept, on live leases: 1 key, 1 lease\n  lock/held\nnot revived, leased in the snapshot: 1 key, 1 lease\n  lock/released\n",
            await SucceedAsync("restore", _temp.File("locked.db"), "--no-backup"),
            StringComparison.Ordinal);
        Assert.Equal("color\nred\nlock/held\nb\nsize\n4\n", await KeysAsync());
        Assert.Equal($"found 1 leases\n{live}\n", await SucceedAsync("lease", "list"));

        CommandResult exact = await RunAsync(["restore", _temp.File("locked.db"), "--exact", "--backup", _temp.File("before.db")]);
        Assert.StartsWith("Warning: --exact ", exact.Stderr, StringComparison.Ordinal);
        Assert.EndsWith(" --exact\n", exact.Stdout, StringComparison.Ordinal);
        Assert.Equal("color\nred\nlock/released\na\nsize\n4\n", await KeysAsync());
    }

    [Fact]
    public async Task An_interruption_before_the_switch_changes_nothing_and_says_so()
    {
        using var interruption = new CancellationTokenSource();
        using var error = new MemoryStream();
        var output = new ByteOutput(Stream.Null) { HasNoReader = InterruptAtFirstLine };
        int exitCode = await new EtcdctlCommand().RunAsync(
            [$"--endpoints={_member.Url}", "restore", _temp.File("old.db"), "--backup", _temp.File("saved.db")],
            new Terminal(new(Stream.Null), output, new ByteOutput(error), new Dictionary<string, string>()),
            interruption.Token);

        Assert.Equal((ExitCodes.Interrupted, "Error: interrupted; nothing was changed\n"), (exitCode, RawText.Decode(error.ToArray())));
        Assert.Equal(New, await KeysAsync());
        Assert.Empty(Directory.GetFiles(_temp.Path, "saved*"));

        bool InterruptAtFirstLine()
        {
            interruption.Cancel();
            return false;
        }
    }

    [Theory]
    [InlineData("false", "\nlive leases and their keys would be kept, ")]
    [InlineData("true", "\nleases and their keys, such as locks, would be replaced too\n")]
    public async Task A_dry_run_names_the_mode(string exact, string line)
    {
        string[] plan = ["restore", _temp.File("old.db"), "--no-backup", "--dry-run", $"--exact={exact}"];
        Assert.Contains(line, await SucceedAsync(plan), StringComparison.Ordinal);
        Assert.Contains($"\"exact\":{exact}", await SucceedAsync([.. plan, "-w", "json"]), StringComparison.Ordinal);
        Assert.Contains($" {exact} │", await SucceedAsync([.. plan, "-w", "table"]), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task After_a_lost_response_the_advice_brings_the_last_writes_back_from_the_archive()
    {
        string advice = await LoseResponseAfterLateWriteAsync();
        Assert.Contains(" --to 4\nthat omits any writes after revision 4. To include them, ", advice, StringComparison.Ordinal);

        await SucceedAsync("restore", "--archive", Archive, "--to", GoText.Number(Timelines().Min(timeline => timeline.LastRevision)));
        Assert.Equal(New + "tardy\nwrite\n", await KeysAsync());
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task After_a_lost_response_the_file_is_not_claimed_to_be_complete() => Assert.EndsWith(
        "\nthat file may lack writes after revision 4\n",
        await LoseResponseAfterLateWriteAsync("--backup", _temp.File("saved.db")),
        StringComparison.Ordinal);

    /// <summary>A file is saved before the switch, so a busy cluster loses what is written in between.</summary>
    [Fact]
    public async Task Writes_that_are_in_no_file_are_named()
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        await using var client = new EtcdClient(_member.Url);
        Task writing = WriteAsync(client, ending.Token);
        Match lost = Match.Empty;
        int round = 0;
        await UntilAsync(async () =>
        {
            string told = await SucceedAsync("restore", _temp.File("old.db"), "--backup", _temp.File($"busy{++round}.db"));
            lost = Regex.Match(told, @"^revisions (\d+) to \d+ were written after the current state was saved, and are lost$", RegexOptions.Multiline);
            return lost.Success;
        }, "a write between the backup and the switch");

        await ending.CancelAsync();
        await writing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        string last = (await SucceedAsync("snapshot", "status", _temp.File($"busy{round}.db"))).Split(", ")[1];
        Assert.Equal(long.Parse(last, CultureInfo.InvariantCulture) + 1, long.Parse(lost.Groups[1].Value, CultureInfo.InvariantCulture));
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task The_archive_brings_a_revision_back_and_keeps_the_one_before()
    {
        string[] restore = ["restore", "--archive", Archive, "--scratch-dir", _temp.Path, "--to"];
        Assert.Matches(@"with 1 key\n.*\nthe archive has the current state\nnot checked: .* room for it\n$", await SucceedAsync([.. restore, "2", "--dry-run"]));

        string[] steps = (await SucceedAsync([.. restore, "2"])).Split('\n');
        Assert.Equal(
            [
                "all members have revision 2 with 1 key",
                "the archive has the current state, revision 4",
                "restored: revision 6 has the keys of revision 2",
                $"to go back: etcdctl --endpoints={_member.Url} restore --archive {(OperatingSystem.IsWindows() ? $"\"{Archive}\"" : Archive)} --to 4",
                "",
            ],
            steps[1..]);
        Assert.Matches(@"^read timeline \d{8}T\S+; time reached: \d{4}-\S+Z$", steps[0]);
        Assert.Equal(Old, await KeysAsync());

        await SucceedAsync([.. restore, "4"]);
        Assert.Equal(New, await KeysAsync());
        Assert.Equal(["archive", "old.db"], Directory.EnumerateFileSystemEntries(_temp.Path).Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("--scratch-dir", "old.db")]
    [InlineData("--backup", "blocked.db")]
    [Trait("Category", "CI")]
    public async Task An_unwritable_location_names_the_flag_that_changes_it(string flag, string name)
    {
        // Permissions would not stop root, so a file blocks the directory and a directory blocks the file.
        Directory.CreateDirectory(_temp.File("blocked.db.part"));

        CommandResult result = await RunAsync(["restore", "--archive", Archive, "--to", "2", flag, _temp.File(name)]);

        Assert.Equal(1, result.ExitCode);
        Assert.EndsWith($" with {flag}\n", result.Stderr, StringComparison.Ordinal);
        Assert.Equal(New, await KeysAsync());
    }

    [Fact]
    public async Task A_drill_with_the_same_ids_in_the_same_archive_is_never_restored_by_accident()
    {
        await using (InProcessMember drill = await InProcessMember.StartAsync(configure: options => options with { Archive = new ArchiveLocation(Archive, "") }))
        {
            await using var client = new EtcdClient(drill.Url);
            for (int i = 0; i < 9; i++)
                await client.Kv.PutAsync("drill", "", cancellationToken: TestContext.Current.CancellationToken);
        }

        CommandResult refused = await RunAsync(["restore", "--archive", Archive, "--to", "10"]);
        Assert.StartsWith("Error: the archive does not have revision 10 of the running cluster", refused.Stderr, StringComparison.Ordinal);

        await SucceedAsync("restore", "--archive", Archive, "--to", "2");
        Assert.Equal(Old, await KeysAsync());
    }

    [Fact]
    public async Task Corrupt_archive_is_rejected_as_the_pre_restore_backup()
    {
        foreach (string piece in Directory.EnumerateFiles(Archive, "*-*-4-*.wal.gz", SearchOption.AllDirectories))
            await File.WriteAllTextAsync(piece, "damaged", TestContext.Current.CancellationToken);

        CommandResult refused = await RunAsync(["restore", "--archive", Archive, "--to", "1"]);
        Assert.StartsWith("Error: the archive could not restore the current state", refused.Stderr, StringComparison.Ordinal);
        Assert.Equal(New, await KeysAsync());
    }

    [Fact]
    public async Task An_archive_of_another_cluster_needs_another_place_for_the_present_state()
    {
        await using InProcessMember other = await InProcessMember.StartAsync(configure: options => options with { Name = "other", InitialClusterToken = "other" });
        string[] restore = [$"--endpoints={other.Url}", "restore", "--archive", Archive, "--to", "2"];
        CommandResult refused = await Ctl.RunAsync(restore);
        Assert.Equal(
            "Error: the archive has nothing of the running cluster. --backup FILE saves the current state to a file instead, and --no-backup does not keep it\n",
            refused.Stderr);

        CommandResult restored = await Ctl.RunAsync([.. restore, "--backup", _temp.File("empty.db")]);
        Assert.True(restored.ExitCode == 0, restored.ToString());
        Assert.Equal(Old, (await Ctl.RunAsync($"--endpoints={other.Url}", "get", "--prefix", "")).Stdout);
    }

    [Theory]
    [InlineData(128, "restore needs either one argument <filename>, or --archive with a directory or s3://bucket/prefix")]
    [InlineData(128, "restore needs either one argument <filename>, or --archive with a directory or s3://bucket/prefix", "old.db", "--archive", "archive", "--to", "2")]
    [InlineData(128, "restore --archive needs --to with a revision, a duration or a time", "--archive", "archive")]
    [InlineData(128, "--to \"noon\" is not a revision (1042), duration (10m) or time (2026-05-01T14:00:00Z, 14:00)", "--archive", "archive", "--to", "noon")]
    [InlineData(128, "--to needs --archive", "old.db", "--to", "2")]
    [InlineData(4, "fields not supported as output format", "old.db", "--no-backup", "-w", "fields")]
    [InlineData(128, "`--backup` and `--no-backup` cannot be set at the same time, choose one", "old.db", "--backup", "x.db", "--no-backup")]
    [InlineData(1, "open FOLDER/none.db: no such file or directory", "none.db")]
    [InlineData(1, "open FOLDER/archive: not a regular file", "archive")]
    [InlineData(1, "open FOLDER/old.db: file exists", "old.db", "--backup", "old.db")]
    [InlineData(1, "open FOLDER/none/x.db: no such file or directory", "old.db", "--backup", "none/x.db")]
    [InlineData(1, "open FOLDER/none: no such file or directory", "--archive", "none", "--to", "2")]
    [Trait("Category", "CI")]
    public async Task A_mistake_is_named_and_changes_nothing(int exitCode, string cause, params string[] words)
    {
        string[] inFolder = [.. words.Select(word => word.EndsWith(".db", StringComparison.Ordinal) || word is "archive" or "none" ? _temp.File(word) : word)];
        CommandResult result = await RunAsync(["restore", .. inFolder]);
        Assert.Equal(new CommandResult(exitCode, "", $"Error: {cause.Replace("FOLDER/", _temp.Path + Path.DirectorySeparatorChar, StringComparison.Ordinal)}\n"), result);
        Assert.Equal(New, await KeysAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Corrupt_snapshot_is_rejected_before_anything_is_saved(bool isDryRun)
    {
        byte[] content = await File.ReadAllBytesAsync(_temp.File("old.db"), TestContext.Current.CancellationToken);
        content[content.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(_temp.File("bad.db"), content, TestContext.Current.CancellationToken);

        CommandResult result = await RunAsync(["restore", _temp.File("bad.db"), "--backup", _temp.File("saved.db"), .. isDryRun ? new[] { "--dry-run" } : []]);
        Assert.Equal((1, ""), (result.ExitCode, result.Stdout));
        Assert.Contains(" does not end with its SHA-256: it is corrupt ", result.Stderr, StringComparison.Ordinal);
        Assert.False(File.Exists(_temp.File("saved.db")));
        Assert.Equal(New, await KeysAsync());
    }

    /// <summary>Writes revision 5 right before the switch, and drops the response to the switch.</summary>
    /// <returns>The command's stderr.</returns>
    private async Task<string> LoseResponseAfterLateWriteAsync(params string[] flags)
    {
        const int LinesBeforeSwitch = 3;
        CancellationToken token = TestContext.Current.CancellationToken;
        await using var proxy = FaultProxy.Start(_member.Url);
        using var error = new MemoryStream();
        using var paused = new SemaphoreSlim(0);
        using var resumed = new ManualResetEventSlim();
        int lines = 0;
        var output = new ByteOutput(Stream.Null) { HasNoReader = PauseBeforeSwitch };
        Task<int> restore = new EtcdctlCommand().RunAsync(
            [$"--endpoints={proxy.Url}", "restore", "--archive", Archive, "--to", "2", .. flags],
            new Terminal(new(Stream.Null), output, new ByteOutput(error), new Dictionary<string, string>()),
            token);

        Assert.True(await paused.WaitAsync(Patience, token));
        await SucceedAsync("put", "tardy", "write");
        proxy.Inspect = data =>
        {
            if (data.Span.IndexOf("Restore/Switch"u8) >= 0)
                proxy.Hold(ProxyDirection.ToClient);
        };
        resumed.Set();
        await UntilArchivedAsync(revision: 7);
        proxy.Reset();
        proxy.Release();
        Assert.Equal(ExitCodes.Error, await restore);
        Assert.Equal(Old, await KeysAsync());
        return RawText.Decode(error.ToArray());

        bool PauseBeforeSwitch()
        {
            if (++lines != LinesBeforeSwitch)
                return false;

            paused.Release();
            return !resumed.Wait(Patience, token);
        }
    }

    private IReadOnlyList<Timeline> Timelines() => new ArchiveReader(
        new DirectoryArchiveTarget(OsFileSystem.Instance, Archive, "test"), OsFileSystem.Instance, TimeProvider.System, static work => Task.Run(work)).List();

    private Task UntilArchivedAsync(long revision) => UntilAsync(() => Timelines().Any(timeline => timeline.LastRevision >= revision));

    private static async Task WriteAsync(EtcdClient client, CancellationToken cancellation)
    {
        while (true)
            await client.Kv.PutAsync("busy", "x", cancellationToken: cancellation);
    }

    private Task<string> KeysAsync() => SucceedAsync("get", "--prefix", "");

    private async Task<string> SucceedAsync(params string[] arguments)
    {
        CommandResult result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }

    private Task<CommandResult> RunAsync(string[] arguments) => Ctl.RunAsync([$"--endpoints={_member.Url}", .. arguments]);
}
