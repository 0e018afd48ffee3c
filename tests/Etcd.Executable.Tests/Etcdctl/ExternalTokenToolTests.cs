using Etcd.Server.Primitives;
using Etcd.TestKit;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Etcdctl;

/// <summary>Goal: a running etcdctl follows the rotation of its token file.</summary>
public sealed class ExternalTokenToolTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_watch_and_a_keep_alive_continue_with_the_next_token()
    {
        var clock = new StoppedWallClock();
        using var folder = new TempFolder();
        await using FakeIssuer issuer = await FakeIssuer.StartAsync(clock);
        await using InProcessMember member = await InProcessMember.StartAsync(
            configure: o => issuer.Configure(o) with { InitialRootPassword = new Secret("pw") }, memberClock: clock);
        string[] flags = ["--endpoints", member.Url, "--token-file", folder.Write("token", issuer.Token("root", seconds: 1))];
        await using CapturedProcess watch = CtlProgram.Own.StartReading([.. flags, "watch", "k", "--rev=1"]);
        await RunAsync("put", "k", "before");
        await watch.WaitForLineAsync("before", Cancel);
        string lease = (await RunAsync("lease", "grant", "12")).Stdout.Split(' ')[1];
        await using CapturedProcess keeper = CtlProgram.Own.StartReading([.. flags, "lease", "keep-alive", lease]);
        await keeper.WaitForLineAsync("keepalived", Cancel);

        folder.Write("token", issuer.Token("root"));
        clock.Advance(1);
        int renewals = keeper.StdoutLines.Count;

        await keeper.WaitUntilAsync("a renewal", () => new(keeper.StdoutLines.Count > renewals), Cancel);
        await RunAsync("put", "k", "after");
        await watch.WaitForLineAsync("after", Cancel);
        Assert.Equal(["PUT", "k", "before", "PUT", "k", "after"], watch.StdoutLines);
        await RunAsync("config", "import", "config/", folder.Write("settings.json", """{"A":1}"""));
        Assert.Contains("id:root", (await RunAsync("config", "history", "config/")).Output, StringComparison.Ordinal);
        Assert.Contains("cannot be combined", (await RunAsync("--user=root:pw", "get", "k")).Stderr, StringComparison.Ordinal);

        Task<CommandResult> RunAsync(params string[] words) => CtlProgram.Own.RunAsync([.. flags, .. words], "", Cancel);
    }
}
