using Etcd.TestKit.Members;

namespace Etcd.CommandLine.Tests.Watches;

/// <summary>Goal: commands that keep running sign in again. Method: the member restarts, which makes it forget its tokens.</summary>
public sealed class StreamReauthenticationTests
{
    [Fact]
    [Trait("Category", "CI")]
    public async Task Streaming_commands_continue_after_a_restart()
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        await RunAsync("--endpoints", member.Url, "--command-timeout=1m", "user", "add", "root:secret");
        await RunAsync("--endpoints", member.Url, "--command-timeout=1m", "auth", "enable");
        string[] root = ["--endpoints", member.Url, "--user", "root:secret", "--command-timeout=1m", "--dial-timeout=1m"];
        string lease = (await RunAsync([.. root, "lease", "grant", "30"])).Split(' ')[1];
        await RunAsync([.. root, "put", "e/1", "before"]);
        await using var watch = new RunningCommand([.. root, "watch", "e/1", "--rev=2"]);
        await using var interactive = new RunningCommand([.. root, "watch", "-i"]);
        await using var observer = new RunningCommand([.. root, "elect", "-l", "e"]);
        await using var keeper = new RunningCommand([.. root, "lease", "keep-alive", lease]);
        await interactive.WriteAsync("watch e/1 --rev=2");
        await RequireAsync("before");

        await member.StopAsync();
        await member.StartAgainAsync();
        await RunAsync([.. root, "put", "e/1", "after"]);

        await RequireAsync("after");

        async Task RequireAsync(string value)
        {
            Assert.Equal(["PUT", "e/1", value], await watch.ReadAsync(3));
            Assert.Equal(["PUT", "e/1", value], await interactive.ReadAsync(3));
            Assert.Equal(["e/1", value], await observer.ReadAsync(2));
            Assert.Equal([$"lease {lease} keepalived with TTL(30)"], await keeper.ReadAsync(1));
        }
    }

    private static async Task<string> RunAsync(params string[] arguments)
    {
        TestKit.Processes.CommandResult result = await Ctl.RunAsync(arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }
}
