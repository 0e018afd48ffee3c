using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>
/// One rollout by restart, on a cluster whose leader is killed. The seed chooses the service's size, whether the value is bad, and mishaps such as
/// autoscaling, crashes and a killed command. Whatever happens, the outcome must match what the instances have really started with.
/// </summary>
internal sealed class RestartModel(World world, VirtualMember[] cluster, Deployment orders, EtcdSettingsStore store)
{
    private const string Prefix = "config/";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<ModelRun> RunAsync(int seed)
    {
        await using World world = await World.StartAsync(seed);
        VirtualMember[] cluster = await world.StartClusterAsync(3);
        await using EtcdClient client = world.Clock.NewClient(UrlsOf(cluster.Select(static member => member.Port)));
        await client.Kv.PutAsync(Prefix + "Mode", "red", null, Token);
        await using var orders = new Deployment(world, cluster, Prefix, "orders");
        string end = await new RestartModel(world, cluster, orders, new(client, Prefix, world.Clock)).RunAsync();
        return new(world.Trace, new Dictionary<string, int> { [end] = 1 });
    }

    private static string UrlsOf(IEnumerable<VirtualPort> links) => string.Join(',', links.Select(static link => link.Url));

    private async Task<string> RunAsync()
    {
        await orders.ScaleOutAsync(world.Random.Next(1, 5));
        await world.PassAsync(TimeSpan.FromSeconds(10));
        Pod[] old = orders.Running;
        string value = world.Random.GetItems(["blue", "blue", "blue", "500", "killed", "no start"], 1)[0];
        orders.Version = world.Random.Next(2) == 0 ? "v1" : "v2";

        VirtualPort[] links = Array.ConvertAll(cluster, world.NewPort);
        await using EtcdClient command = world.Clock.NewClient(UrlsOf(links));
        var driver = new EtcdSettingsStore(command, Prefix, world.Clock);
        EtcdSettingsPlan plan = await driver.PlanEditAsync(new Dictionary<string, string?> { ["Mode"] = value }, Token);
        var options = new EtcdRolloutOptions { Restart = orders.RestartAsync, Bake = TimeSpan.FromSeconds(15), RestartTimeout = TimeSpan.FromSeconds(40) };
        Task<EtcdRolloutProgress> rollout = driver.RollOutAsync(plan, "ann", null, options, Token);
        await UntilAsync(() => orders.Restarts > 0);
        bool isDisturbed = false;
        for (int i = world.Random.Next(4); i > 0; i--)
        {
            await world.PassAsync(TimeSpan.FromMilliseconds(world.Random.Next(12_000)));
            isDisturbed |= !rollout.IsCompleted && await MishapAsync(links);
        }

        await ((Task)rollout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (rollout is { IsCompletedSuccessfully: true, Result.Events: [.., "No instance runs the candidate." or "No other instance runs the candidate."] })
            Assert.DoesNotContain(orders.Running, pod => pod.Mode == value);
        await world.PassAsync(TimeSpan.FromSeconds(30));
        await orders.Rolled;

        bool isStored = await VerifyAsync(value, old);
        if (!rollout.IsCompletedSuccessfully)
            return Assert.IsType<EtcdConfigurationException>(rollout.Exception!.InnerException).Message.Split(' ')[2];
        EtcdRolloutProgress end = await rollout;
        Assert.Equal(isStored, end.Phase == EtcdRolloutPhase.Committed);
        Assert.True(isStored || isDisturbed || value != "blue", $"a harmless change was aborted: {end.AbortReason}");
        return $"{end.Failure?.ToString() ?? "Committed"}";
    }

    private async Task<bool> VerifyAsync(string value, Pod[] old)
    {
        bool isStored = (await store.ExportAsync(Token))["Mode"] == value;
        Assert.True(!isStored || value == "blue", "a bad value was stored");
        Assert.All(old, static pod => Assert.Equal((0, "red"), (pod.FailedCalls, Assert.Single(pod.Seen))));

        // Each instance has started with the stored value, or says that it has not.
        string[] wrong = [.. orders.Running.Where(pod => pod.Mode != (isStored ? value : "red")).Select(static pod => pod.Name).Order()];
        Assert.True(!isStored || wrong is [], $"{string.Join(", ", wrong)} did not start with the committed value");
        await UntilAsync(async () => (await store.GetRolloutAsync(Token)).Abandoned.Select(static r => r.Instance).Order().SequenceEqual(wrong));
        return isStored;
    }

    /// <returns>Whether it may abort a good change.</returns>
    private async Task<bool> MishapAsync(VirtualPort[] command)
    {
        Pod? pod = orders.Running.ElementAtOrDefault(world.Random.Next(Math.Max(1, orders.Running.Length)));
        switch (world.Random.Next(7))
        {
            case 0:
                Array.ForEach(command, static link => link.Close());
                return true;
            case 1:
                await store.AbortRolloutAsync("bob", null, null, Token);
                return true;
            case 2 when pod is not null:
                await pod.CrashAsync();
                await orders.StartAsync(orders.Version);
                return pod.Mode != "red";
            case 3 when pod is not null && orders.Running.Length > 2:
                await pod.StopAsync();
                return pod.Mode != "red";
            case 4:
                await orders.StartAsync(orders.Version);
                return false;
            default:
                await UntilAsync(() => cluster.Any(static member => member.IsLeader));
                VirtualMember leader = cluster.First(static member => member.IsLeader);
                await leader.KillAsync();
                await world.PassAsync(TimeSpan.FromMilliseconds(world.Random.Next(1, 500)));
                await leader.StartAsync();
                await UntilAsync(() => cluster.Any(static member => member.IsLeader));
                return false;
        }
    }
}
