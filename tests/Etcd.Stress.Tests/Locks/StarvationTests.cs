using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.Locks;

/// <summary>
/// Goal: locks cope with a blocked thread pool. Method: a worker process blocks more threads than the pool would add in several minutes.
/// </summary>
public sealed class StarvationTests
{
    [Fact]
    public async Task Lost_tokens_run_their_callbacks_without_the_pool() => Assert.Equal("lost", await RunAsync("--starve"));

    [Fact]
    public async Task Synchronous_acquires_do_not_starve_their_own_requests() =>
        Assert.Equal("minimum changed by 0", await RunAsync("--synchronous", "700"));

    private static async Task<string> RunAsync(string scenario, params string[] arguments)
    {
        await using InProcessMember member = await InProcessMember.StartAsync();
        CommandResult result = await CapturedProcess.RunAsync(
            Worker.Executable, [scenario, member.Url, .. arguments], cancellation: TestContext.Current.CancellationToken);
        return result.Output.Trim();
    }
}
