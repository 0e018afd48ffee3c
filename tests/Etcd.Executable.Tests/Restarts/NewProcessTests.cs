using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>Goal: a rollout by restart tells a process that crashes with the candidate from one that has done its work.</summary>
[Needs("sh")]
public sealed class NewProcessTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_exception_before_the_host_is_built_aborts_the_rollout_and_ends_the_crash_loop()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);

        await shop.AssertAbortsAsync(shop.RollOut("Payments:Url", "pay2.test"), "UriFormatException");

        Assert.NotEmpty(shop.Supervisor.Crashed);
        Assert.Empty(shop.Supervisor.Serving.Intersect(shop.Original));
    }

    [Fact]
    public async Task An_instance_that_is_killed_before_it_is_ready_aborts_the_rollout_even_if_its_retry_works()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        shop.NextMode = "stall";
        CapturedProcess command = shop.RollOut("Payments:Url", "https://pay2.test");
        await command.WaitUntilAsync("a successor", () => new(shop.Supervisor.Successor is not null), Cancel);
        ServiceInstance victim = shop.Supervisor.Successor!;
        await victim.Process.WaitForLineAsync("loaded pay2.test", Cancel);

        victim.Process.Send(Signal.Kill);

        await shop.AssertAbortsAsync(command, $"{victim.Name} .*stopped reporting");
    }

    [Fact]
    public async Task A_tool_that_builds_the_host_and_exits_does_not_abort_the_rollout()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        shop.Supervisor.PauseAfter(starts: 0);
        CapturedProcess command = shop.RollOut("Payments:Url", "https://pay2.test");
        await shop.UntilProgramRanAsync(command);

        CommandResult tool = await shop.StartInstance("tool").Process.WaitForExitAsync(Cancel);
        shop.Supervisor.Resume();

        Assert.Equal(0, tool.ExitCode);
        Assert.Contains("loaded pay2.test", tool.Stdout);
        await shop.AssertCommitsAsync(command, "Payments:Url", new("200 pay2.test"));
    }

    [Fact]
    public async Task The_last_known_good_file_gets_the_candidate_only_after_the_commit()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        Task held = shop.HoldAtCommit("Payments:Url", "https://pay2.test", ProxyDirection.ToServer);
        CapturedProcess command = shop.RollOut("Payments:Url", "https://pay2.test");

        await command.WaitUntilAsync("the commit", () =>
        {
            bool isHeld = held.IsCompleted;
            Assert.All(shop.Instances, instance => Assert.DoesNotContain("pay2.test", shop.LastKnownGoodOf(instance)));
            return new(isHeld);
        }, Cancel);
        shop.Proxy.Release();

        Assert.Equal(0, (await command.WaitForExitAsync(Cancel)).ExitCode);
        await UntilAsync(() => shop.LastKnownGoodOf(shop.Supervisor.Serving[0]).Contains("pay2.test", StringComparison.Ordinal));
    }
}
