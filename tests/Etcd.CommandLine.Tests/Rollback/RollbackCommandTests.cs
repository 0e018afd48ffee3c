using Etcd.Client;
using Etcd.Ctl;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests.Rollback;

/// <summary>Goal: <c>etcdctl rollback</c> does what it says, and nothing unless it was told which keys and when.</summary>
public sealed class RollbackCommandTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2020, 1, 1, 0, 0, 0, TimeSpan.Zero));
    private InProcessMember _member = null!;

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync(clock: _clock);
        await SucceedAsync("put", "config/color", "blue");
        await SucceedAsync("put", "config/size", "4");
        await SucceedAsync("put", "other", "1");
        _clock.Advance(TimeSpan.FromMinutes(20));
        await SucceedAsync("put", "config/color", "red");
        await SucceedAsync("put", "config/new", "x");
        await SucceedAsync("del", "config/size");
        await SucceedAsync("put", "other", "2");
        _clock.Advance(TimeSpan.FromMinutes(5));
    }

    public ValueTask DisposeAsync() => _member.DisposeAsync();

    [Theory]
    [InlineData("10m")]
    [InlineData("4")]
    [InlineData("2020-01-01T00:10:00Z")]
    [InlineData("2020-01-01T02:10:00.5+02:00")]
    public async Task Keys_are_brought_back(string to)
    {
        Assert.Equal(
            "config/color: \"red\" -> \"blue\"\nconfig/new: \"x\" -> (none)\nconfig/size: (none) -> \"4\"\n3 keys would change, to the state at revision 4\n",
            await SucceedAsync("rollback", "--prefix", "config/", "--to", to, "--dry-run"));
        Assert.Equal(
            $"2 restored, 1 deleted, as at revision 4\nto undo it: etcdctl --endpoints={_member.Url} rollback --to 8 --from-revision 9 --prefix config/\n",
            await SucceedAsync("rollback", "--prefix", "config/", "--to", to));
        Assert.Equal("config/color\nblue\nconfig/size\n4\nother\n2\n", await SucceedAsync("get", "--prefix", ""));

        await SucceedAsync("rollback", "--all", "--to", "8");
        Assert.Equal("config/color\nred\nconfig/new\nx\nother\n2\n", await SucceedAsync("get", "--prefix", ""));
    }

    [Fact]
    public async Task The_printed_undo_keeps_later_writes()
    {
        string[] undo = Printed(await SucceedAsync("rollback", "--all", "--to", "4", "--exclude", "other"));
        await SucceedAsync("put", "config/added", "theirs");
        await SucceedAsync("put", "config/color", "theirs");

        CommandResult result = await Ctl.RunAsync(undo);

        Assert.Equal((1, "config/color: left as it is, somebody else has written it"), (result.ExitCode, result.Stdout.Split('\n')[0]));
        Assert.Equal("config/added\ntheirs\nconfig/color\ntheirs\nconfig/new\nx\nother\n2\n", await SucceedAsync("get", "--prefix", ""));
    }

    [Fact]
    public async Task The_printed_undo_outlasts_the_compaction_of_the_target()
    {
        string[] undo = Printed(await SucceedAsync("rollback", "--prefix", "config/", "--to", "4"));
        await SucceedAsync("compact", "8");

        Assert.Equal(0, (await Ctl.RunAsync(undo)).ExitCode);

        Assert.Equal("config/color\nred\nconfig/new\nx\n", await SucceedAsync("get", "--prefix", "config/"));
    }

    [Theory]
    [InlineData("3", "Revision 3, from which the rollback starts, has been compacted")]
    [InlineData("99", "cannot start from revision 99, because the newest is 8")]
    public async Task A_starting_revision_that_cannot_be_read_is_named(string from, string expected)
    {
        await SucceedAsync("compact", "4");

        CommandResult result = await Ctl.RunAsync([$"--endpoints={_member.Url}", "rollback", "--all", "--to", "4", "--from-revision", from]);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(expected, result.Stderr, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_that_a_dry_run_prints_changes_no_more_than_it_showed()
    {
        string[] command = Printed((await RunAsync(["rollback", "--prefix", "config/", "--to", "10m", "--dry-run"])).Stderr);
        await SucceedAsync("put", "config/added", "theirs");

        Assert.Equal(0, (await Ctl.RunAsync(command)).ExitCode);

        Assert.Equal("config/added\ntheirs\nconfig/color\nblue\nconfig/size\n4\n", await SucceedAsync("get", "--prefix", "config/"));
    }

    [Fact]
    public async Task Output_supports_the_standard_formats()
    {
        Assert.Equal(
            """{"revision":4,"from_revision":8,"changes":[{"action":"restore","key":"b3RoZXI=","now":{"mod_revision":8,"value":"Mg=="},"then":{"mod_revision":4,"value":"MQ=="}}]}""" + "\n",
            await SucceedAsync("rollback", "other", "--to", "4", "--dry-run", "-w", "json"));
        Assert.Contains("│ restore │ other │ \"2\" │  \"1\" │", await SucceedAsync("rollback", "other", "--to", "4", "--dry-run", "-w", "table"), StringComparison.Ordinal);
        Assert.Equal(
            """{"revision":4,"revision_before":8,"restored":1,"deleted":0,"undo_to":8,"undo_from":9}""" + "\n",
            await SucceedAsync("rollback", "other", "--to", "4", "-w", "json"));
    }

    [Theory]
    [InlineData("Error: rollback needs one argument as key and an optional argument as range_end, or --all", "--to", "4")]
    [InlineData("Error: rollback needs --to with a revision, a duration or a time", "--prefix", "config/")]
    [InlineData("Error: --to \"yesterday\" is not a revision (1042), duration (10m) or time (2026-05-01T14:00:00Z, 14:00)", "--all", "--to", "yesterday")]
    [InlineData("Error: --to \"0\" is not a revision (1042), duration (10m) or time (2026-05-01T14:00:00Z, 14:00)", "--all", "--to", "0")]
    [InlineData("Error: --exclude needs a prefix", "--all", "--to", "4", "--exclude", "")]
    [InlineData(
        "Error: --exclude \"new\" is outside the keys to roll back; give the prefix from the start of the key",
        "--prefix", "config/", "--to", "4", "--exclude", "new")]
    [InlineData("Error: --from-revision needs a revision", "--all", "--to", "4", "--from-revision", "0")]
    [InlineData("Error: --all takes no key", "--all", "config/", "--to", "4")]
    [InlineData("Error: range_end must come after the key", "other", "config/", "--to", "4")]
    [InlineData("Error: fields not supported as output format", "--all", "--to", "4", "-w", "fields")]
    [InlineData("Error: Times are known back to 2020-01-01 00:00:01Z, not to 2019-12-31 00:25:00Z.", "--all", "--to", "24h")]
    [Trait("Category", "CI")]
    public async Task A_mistake_is_named_and_changes_nothing(string cause, params string[] arguments)
    {
        CommandResult result = await RunAsync(["rollback", .. arguments]);
        Assert.NotEqual(0, result.ExitCode);
        Assert.Equal(cause + "\n", result.Stderr);
        Assert.Equal("config/color\nred\nconfig/new\nx\nother\n2\n", await SucceedAsync("get", "--prefix", ""));
    }

    [Theory]
    [InlineData("config/", true)]
    [InlineData("other", false)]
    public async Task Rollback_of_a_prefix_as_a_single_key_gets_a_hint(string key, bool isTold)
    {
        await SucceedAsync("rollback", "other", "--to", "4");
        foreach (string[] flags in (string[][])[[], ["--dry-run"]])
        {
            CommandResult result = await RunAsync(["rollback", key, "--to", "4", .. flags]);
            Assert.Equal(
                (0, isTold ? "The key exists neither now nor in that state. With --prefix, all keys that begin with it are rolled back.\n" : ""),
                (result.ExitCode, result.Stderr));
        }
    }

    [Fact]
    public async Task A_key_whose_lease_has_ended_is_named()
    {
        await using var client = new EtcdClient(_member.Url);
        EtcdLeaseId lease = (await client.Leases.GrantAsync(TimeSpan.FromMinutes(1), cancellationToken: TestContext.Current.CancellationToken)).Id;
        await SucceedAsync("put", "worker", "here", $"--lease={lease}");
        await SucceedAsync("lease", "revoke", lease.ToString());

        Assert.Equal(
            "worker: not revived, it had a lease\n0 restored, 0 deleted, as at revision 9\n", await SucceedAsync("rollback", "worker", "--to", "9"));
        await SucceedAsync("rollback", "worker", "--to", "9", "--restore-without-lease");
        Assert.Equal("worker\nhere\n", await SucceedAsync("get", "worker"));
    }

    [Fact]
    public async Task Locks_change_hands_only_in_the_exact_mode()
    {
        string lease = (await SucceedAsync("lease", "grant", "600")).Split(' ')[1];
        await SucceedAsync("put", "lock/released", "a", $"--lease={lease}");
        await SucceedAsync("del", "lock/released");
        await SucceedAsync("put", "lock/held", "b", $"--lease={lease}");

        Assert.EndsWith("\n0 keys would change, to the state at revision 9\n", await SucceedAsync("rollback", "--all", "--to", "9", "--dry-run"), StringComparison.Ordinal);
        Assert.Equal(
            "lock/released: not revived, it had a lease\nlock/held: left as it is, it has a live lease\n0 restored, 0 deleted, as at revision 9\n",
            await SucceedAsync("rollback", "--all", "--to", "9"));
        Assert.Equal("lock/held\nb\n", await SucceedAsync("get", "--prefix", "lock/"));

        CommandResult exact = await RunAsync(["rollback", "--all", "--to", "9", "--exact"]);
        Assert.StartsWith("Warning: --exact ", exact.Stderr, StringComparison.Ordinal);
        Assert.EndsWith("rollback --to 11 --from-revision 12 --exact --all\n", exact.Stdout, StringComparison.Ordinal);
        Assert.Equal("lock/released\na\n", await SucceedAsync("get", "--prefix", "lock/"));
    }

    [Fact]
    public async Task Excluded_keys_stay()
    {
        await SucceedAsync("rollback", "--all", "--to", "4", "--exclude", "config/n", "--exclude", "other");
        Assert.Equal("config/color\nblue\nconfig/new\nx\nconfig/size\n4\nother\n2\n", await SucceedAsync("get", "--prefix", ""));
    }

    [Theory]
    [InlineData("--user=root:secret")]
    [InlineData("--user=root:secret", "--password=")]
    [InlineData("--user=root", "--password=secret")]
    public async Task Printed_commands_name_the_cluster_and_the_user_but_no_password(params string[] login)
    {
        await SucceedAsync("user", "add", "root:secret");
        await SucceedAsync("auth", "enable");
        var variables = new Dictionary<string, string> { ["ETCDCTL_ENDPOINTS"] = _member.Url };
        CommandResult result = await Ctl.RunAsync(new EtcdctlCommand(), ["rollback", "other", "--to", "10m", .. login], variables: variables);
        string program = OperatingSystem.IsWindows() ? "etcdctl" : $"ETCDCTL_ENDPOINTS={_member.Url} etcdctl";
        Assert.Contains($"to finish it: {program} --user=root rollback --to 4 --from-revision 8 other\n", result.Stderr, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", result.Stdout + result.Stderr, StringComparison.Ordinal);
    }

    private static string[] Printed(string output) => output.Split(": etcdctl ")[1].TrimEnd().Split(' ');

    private async Task<string> SucceedAsync(params string[] arguments)
    {
        CommandResult result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 0, result.Stderr);
        return result.Stdout;
    }

    private Task<CommandResult> RunAsync(string[] arguments) => Ctl.RunAsync([$"--endpoints={_member.Url}", .. arguments]);
}
