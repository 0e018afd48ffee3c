using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Restarts;

/// <summary>Goal: if the command dies once all instances run the candidate, everything or nothing is stored, and the instances say which.</summary>
[Needs("sh")]
public sealed class KilledAfterReplacingTests
{
    private const string Key = "Payments:Url", Value = "https://pay2.test";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Killed_during_the_bake_it_stores_nothing()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        CapturedProcess command = shop.RollOut(Key, Value, "--bake=1h");
        await command.WaitForLineAsync("The bake begins", Cancel);

        await shop.KillAsync(command);

        await shop.AssertAbandonedAsync(leftovers: 1);
    }

    [Fact]
    public async Task Killed_during_the_cleanup_after_an_abort_it_stores_nothing()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        shop.Supervisor.PauseAfter(starts: 1);
        CapturedProcess command = shop.RollOut(Key, Value, "--bake=1h");
        await command.WaitForLineAsync("The bake begins", Cancel);
        Assert.Equal(0, (await shop.EtcdctlAsync("config", "abort", Shop.Prefix)).ExitCode);
        await shop.UntilProgramRanAsync(command, times: 2);

        await shop.KillAsync(command);

        await shop.AssertAbandonedAsync(leftovers: 1);
    }

    [Fact]
    public async Task Killed_before_its_commit_arrives_it_stores_nothing()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        Task held = shop.HoldAtCommit(Key, Value, ProxyDirection.ToServer);
        CapturedProcess command = shop.RollOut(Key, Value);
        await command.WaitUntilAsync("the commit", () => new(held.IsCompleted), Cancel);

        await shop.KillAsync(command);

        await shop.AssertAbandonedAsync(leftovers: 1);
    }

    [Fact]
    public async Task Killed_before_the_response_to_its_commit_it_leaves_the_change_in_effect()
    {
        await using Shop shop = await Shop.StartAsync(replicas: 1);
        _ = shop.HoldAtCommit(Key, Value, ProxyDirection.ToClient);
        CapturedProcess command = shop.RollOut(Key, Value);
        await command.WaitUntilAsync("the commit", async () => (await shop.ExportAsync()).Contains(Value, StringComparison.Ordinal), Cancel);

        await shop.KillAsync(command);

        await shop.AssertInEffectAsync(Key, new("200 pay2.test"));
        Assert.StartsWith("200 Healthy", await shop.Supervisor.Serving[0].GetHealthAsync());
    }
}
