using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Backups;

/// <summary>Goal: no backup counts as saved if fsync fails. Method: strace makes one fsync of the tool return EIO.</summary>
[Needs("strace")]
public sealed class FailedSyncTests : IAsyncLifetime
{
    private ServerProcess _server = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Backup => Path.Combine(_server.Folder, "backup.db");

    private string[] Ctl => [CtlProgram.Own.Executable, "--endpoints", _server.Endpoint, "--dial-timeout=50s", "--command-timeout=50s"];

    public async ValueTask InitializeAsync() => _server = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_save_fails_and_keeps_the_previous_backup()
    {
        await File.WriteAllTextAsync(Backup, "previous", Token);
        AssertFailed("is unchanged", await FailSyncAsync(Backup + ".part", Ctl, "snapshot", "save", Backup));
        Assert.Equal("previous", await File.ReadAllTextAsync(Backup, Token));
        Assert.Equal([Backup], Directory.GetFiles(_server.Folder, "backup*"));

        AssertFailed("may not survive a crash", await FailSyncAsync(_server.Folder, Ctl, "snapshot", "save", Backup));
    }

    [Fact]
    public async Task Restore_does_not_start_without_a_durable_pre_restore_backup()
    {
        await CtlAsync("snapshot", "save", Backup);
        await CtlAsync("put", "k", "kept");
        AssertFailed("--backup", await FailSyncAsync(Backup + ".before.part", Ctl, "restore", Backup, "--backup", Backup + ".before"));
        Assert.Equal("k\nkept\n", (await CtlAsync("get", "k")).Stdout);
    }

    [Fact]
    public async Task An_offline_save_fails_and_leaves_nothing()
    {
        await _server.TerminateAsync(Token);
        string[] save = ["snapshot", "save", Backup, "--data-dir", _server.DataFolder];
        AssertFailed("fsync", await FailSyncAsync(Backup + ".tmp", [UtlProgram.Executable], save));
        Assert.Empty(Directory.GetFiles(_server.Folder, "backup*"));
    }

    [Theory]
    [InlineData("EINTR:when=1")]
    [InlineData("EOPNOTSUPP")]
    public async Task Interrupted_or_unsupported_directory_fsync_does_not_fail_a_save(string error)
    {
        CommandResult result = await InjectAsync(error, _server.Folder, [.. Ctl, "snapshot", "save", Backup]);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    private static void AssertFailed(string message, CommandResult result)
    {
        Assert.True(result.ExitCode != 0 && result.Stderr.Contains(message, StringComparison.Ordinal), result.ToString());
        Assert.DoesNotContain("saved", result.Stdout, StringComparison.Ordinal);
    }

    private static Task<CommandResult> FailSyncAsync(string path, string[] program, params string[] words) =>
        InjectAsync("EIO", path, [.. program, .. words]);

    private static Task<CommandResult> InjectAsync(string error, string path, string[] command) => CapturedProcess.RunAsync(
        "strace",
        ["-f", "--seccomp-bpf", "-o", "/dev/null", "-P", path, "-e", "trace=fsync", "-e", "inject=fsync:error=" + error, .. command],
        cancellation: Token);

    private Task<CommandResult> CtlAsync(params string[] words) => CtlProgram.Own.RunAsync(["--endpoints", _server.Endpoint, .. words], "", Token);
}
