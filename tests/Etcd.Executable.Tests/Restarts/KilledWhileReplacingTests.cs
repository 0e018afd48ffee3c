using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>
/// Goal: if the command dies while instances are replaced, nothing is stored, and no instance hides that it runs other settings.
/// Method: the supervisor, the program or a proxy holds the rollout at a step, so the signal never races with it.
/// </summary>
[Needs("sh")]
public sealed class KilledWhileReplacingTests
{
    private const string Key = "Payments:Url", Value = "https://pay2.test";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Killed_before_the_program_runs_it_leaves_no_candidate()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        const string Opening = "Instances that start now take the candidate";
        _ = shop.HoldAt(Opening, ProxyDirection.ToClient);
        CapturedProcess command = shop.RollOut(Key, Value);
        await UntilAsync(async () => (await shop.EtcdctlAsync("get", "--prefix", "config@")).Stdout.Contains(Opening, StringComparison.Ordinal));

        await shop.KillAsync(command);

        Assert.Equal(0, shop.Program.Runs);
        await shop.AssertAbandonedAsync(leftovers: 0);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(1, 1)]
    public async Task Killed_while_the_program_runs_it_stores_nothing(int replicas, int replaced)
    {
        await using Shop shop = await Shop.StartAsync(replicas);
        CapturedProcess command = await ReplaceAsync(shop, replaced);

        await shop.KillAsync(command);

        await shop.AssertAbandonedAsync(leftovers: replaced);
    }

    [Fact]
    public async Task Ctrl_C_stops_the_program_and_names_the_instances_to_restart()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        CapturedProcess command = await ReplaceAsync(shop, count: 1);

        command.Send(Signal.Interrupt);

        CommandResult result = await command.WaitForExitAsync(Cancel);
        Assert.Equal((5, 1, false), (result.ExitCode, shop.Program.Runs, shop.Program.IsRunning));
        Assert.Contains("Orders orders-2 started with the candidate, and must still be restarted", result.Stdout);
        await shop.AssertAbandonedAsync(leftovers: 1);
    }

    /// <summary>Returns a command whose program still runs.</summary>
    private static async Task<CapturedProcess> ReplaceAsync(Shop shop, int count)
    {
        shop.Supervisor.PauseAfter(count);
        shop.Program.Hold();
        CapturedProcess command = shop.RollOut(Key, Value);
        await shop.UntilProgramRanAsync(command);
        await shop.UntilIdleAsync();
        return command;
    }
}
