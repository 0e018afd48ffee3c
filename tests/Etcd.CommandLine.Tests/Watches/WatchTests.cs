using Etcd.TestKit.Members;
using Etcd.TestKit.Network;

namespace Etcd.CommandLine.Tests.Watches;

/// <summary>
/// Goal: what runs for long goes on when its connection is lost, and loses and repeats nothing. Method: a proxy that cuts connections to a member in this
/// process. What watches show is in the transcripts of Etcd.Interop.Tests.
/// </summary>
public sealed class WatchTests : IAsyncLifetime
{
    private InProcessMember _member = null!;
    private FaultProxy _proxy = null!;

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync();
        _proxy = FaultProxy.Start(_member.Url);
    }

    public async ValueTask DisposeAsync()
    {
        await _proxy.DisposeAsync();
        await _member.DisposeAsync();
    }

    [Fact]
    public async Task Watch_resumes_after_the_last_printed_event()
    {
        await PutAsync("a", "0");
        await using var watch = new RunningCommand("--endpoints", _proxy.Url, "watch", "a", "--rev=2");
        Assert.Equal(["PUT", "a", "0"], await watch.ReadAsync(3));
        for (int i = 1; i < 4; i++)
        {
            _proxy.Reset();
            await PutAsync("a", $"{i}");
            Assert.Equal(["PUT", "a", $"{i}"], await watch.ReadAsync(3));
        }
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_lease_is_renewed_over_another_connection()
    {
        string lease = (await Ctl.RunAsync("--endpoints", _member.Url, "lease", "grant", "2")).Stdout.Split(' ')[1];
        await using var keeper = new RunningCommand("--endpoints", _proxy.Url, "lease", "keep-alive", lease);
        string renewed = $"lease {lease} keepalived with TTL(2)";
        Assert.Equal([renewed], await keeper.ReadAsync(1));
        _proxy.Reset();
        Assert.Equal([renewed, renewed], await keeper.ReadAsync(2));
    }

    [Fact]
    public async Task Watches_are_added_and_their_progress_is_asked_for_by_stdin()
    {
        await PutAsync("a", "1");
        await using var watch = new RunningCommand("--endpoints", _member.Url, "watch", "-i");
        await watch.WriteAsync("watch a --rev=2");
        Assert.Equal(["PUT", "a", "1"], await watch.ReadAsync(3));
        await watch.WriteAsync("progress");
        Assert.Equal(["progress notify: 2"], await watch.ReadAsync(1));
        await watch.WriteAsync("watch 'b c' --rev=3");
        await PutAsync("b c", "2");
        Assert.Equal(["PUT", "b c", "2"], await watch.ReadAsync(3));

        Assert.Equal((3, "Error: error reading watch request line: EOF\n"), await watch.EndAsync());
    }

    [Fact]
    public async Task A_program_that_fails_ends_all_watches()
    {
        await PutAsync("a", "1");
        await using var watch = new RunningCommand("--endpoints", _member.Url, "watch", "-i");
        await watch.WriteAsync("watch a --rev=2 -- /nowhere/program");
        Assert.Equal((1, "command [\"/nowhere/program\"] error (fork/exec /nowhere/program: no such file or directory)\n"), await watch.WaitForEndAsync());
    }

    [Fact]
    public async Task A_progress_that_is_asked_for_at_once_comes_when_the_watch_is_there()
    {
        await using var watch = new RunningCommand("--endpoints", _member.Url, "watch", "-i");
        await watch.WriteAsync("watch a\nprogress");
        Assert.Equal(["progress notify: 1"], await watch.ReadAsync(1));
    }

    [Theory]
    [InlineData("watch a b c", "bad number of arguments")]
    [InlineData("watch a --", "bad number of arguments (found separator --, but no commands)")]
    [InlineData("watch -- echo", "bad number of arguments")]
    public async Task Invalid_watch_arguments_are_rejected(string line, string cause) =>
        Assert.Equal(new TestKit.Processes.CommandResult(128, "", $"Error: {cause}\n"), await Ctl.RunAsync(line.Split(' ')));

    private async Task PutAsync(string key, string value) =>
        Assert.Equal("OK\n", (await Ctl.RunAsync("--endpoints", _member.Url, "put", key, value)).Stdout);
}
