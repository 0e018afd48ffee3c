using Etcd.Client;
using Etcd.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Etcd.VirtualTime.Tests.Rollouts;

/// <summary>
/// One rollout on a cluster whose leader is killed again and again. The seed chooses its size, stages and mishaps. No more instances may run the
/// candidate than its stage allows, and all must end on the stored settings. Every fourth seed runs two, with a prefix each.
/// </summary>
internal sealed class RolloutModel(World world, VirtualMember[] cluster, string prefix) : IAsyncDisposable
{
    private readonly Random _random = world.Random;
    private readonly EtcdClient _client = world.Clock.NewClient(UrlsOf(cluster.Select(static member => member.Port)));
    private readonly List<(IConfigurationRoot Root, EtcdConfigurationProvider Provider, VirtualPort[] Links)> _instances = [];

    // For each instance that has run the candidate, the stage that the driver had announced by then.
    private readonly Dictionary<IConfigurationRoot, int> _canaries = [];
    private readonly HashSet<EtcdConfigurationProvider> _crashed = [];
    private EtcdRolloutProgress? _progress;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private EtcdSettingsStore Store => new(_client, prefix, world.Clock);

    public static async Task<ModelRun> RunAsync(int seed)
    {
        await using World world = await World.StartAsync(seed);
        world.Clock.Link = Engine.Link.Of(seed);
        VirtualMember[] cluster = await world.StartClusterAsync(3);
        await using RolloutModel model = new(world, cluster, "config/"), neighbor = new(world, cluster, "other/");
        Task<string[]> runs = Task.WhenAll(seed % 4 == 0 ? [model.RunAsync(), neighbor.RunAsync()] : new[] { model.RunAsync() });
        int kills = await model.KillLeadersAsync(runs);
        return new(world.Trace, (await runs).CountBy(static end => end).Append(new("leader kills", kills)).ToDictionary());
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_instances.Select(static i => i.Provider.DisposeAsync().AsTask()));
        await _client.DisposeAsync();
    }

    private static string UrlsOf(IEnumerable<VirtualPort> links) => string.Join(',', links.Select(static link => link.Url));

    private static Task RetryAsync(Func<Task> call) => EventuallyAsync("a call", async () =>
    {
        await call();
        return true;
    });

    private static Task EventuallyAsync(string what, Func<Task<bool>> holds) => UntilAsync(
        async () =>
        {
            try
            {
                return await holds();
            }
            catch (EtcdException e) when (e is EtcdUnavailableException or EtcdTimeoutException)
            {
                // The leader was killed.
                return false;
            }
        },
        what);

    // Each election renews all leases, so every third pause is long enough for that of a dead driver to expire.
    private async Task<int> KillLeadersAsync(Task run)
    {
        int kills = 0;
        for (; await Task.WhenAny(run, world.PassAsync(TimeSpan.FromSeconds(kills % 3 == 2 ? 20 : 6 * _random.NextDouble()))) != run; kills++)
        {
            await UntilAsync(() => cluster.Any(static member => member.IsLeader));
            VirtualMember leader = cluster.First(static member => member.IsLeader);
            await leader.KillAsync();
            await world.PassAsync(TimeSpan.FromMilliseconds(_random.Next(1, 500)));
            await leader.StartAsync();
        }

        return kills;
    }

    private async Task<string> RunAsync()
    {
        await RetryAsync(async () => await _client.Kv.PutAsync(prefix + "Color", "red", null, Token));
        for (int i = _random.Next(1, 7); i > 0; i--)
            await StartAsync();
        await EventuallyAsync("reports", async () => (await Store.GetInstancesAsync(Token)).Count == _instances.Count);

        IReadOnlyList<EtcdRolloutStage> stages = EtcdRolloutStage.ParseList(_random.GetItems(["1,25%,100%", "1,2", "50%", "1,50%,100%"], 1)[0]);
        VirtualPort[] links = Link();
        await using EtcdClient driver = world.Clock.NewClient(UrlsOf(links));
        Task<EtcdRolloutProgress> rollout = RollOutAsync(new EtcdSettingsStore(driver, prefix, world.Clock), stages);
        for (int i = _random.Next(3); i > 0; i--)
        {
            await Task.WhenAny(rollout, world.PassAsync(TimeSpan.FromMilliseconds(_random.Next(7000))));
            await MishapAsync(links);
        }

        await UntilAsync(() => rollout.IsCompleted);
        await EventuallyAsync("all to go back, even those that are cut off", async () =>
            _instances.All(i => i.Provider.Status.RolloutId is null || _crashed.Contains(i.Provider)) && await Store.GetRolloutProgressAsync(Token) is null);
        foreach (VirtualPort link in _instances.SelectMany(static i => i.Links))
            link.Open();
        return await VerifyAsync(rollout, stages);
    }

    private async Task<string> VerifyAsync(Task<EtcdRolloutProgress> rollout, IReadOnlyList<EtcdRolloutStage> stages)
    {
        await EventuallyAsync("all to have the stored settings", async () => await Store.ExportAsync(Token) is var stored
            && _instances.All(i => _crashed.Contains(i.Provider) || (i.Root["Color"] == stored["Color"] && i.Root["Other"] == stored.GetValueOrDefault("Other"))));
        foreach (int stage in _canaries.Values.Distinct())
        {
            int allowed = stage == 0 ? 0 : stages.Take(stage).Max(s => s.SizeFor(_instances.Count));
            Assert.True(_canaries.Values.Count(s => s <= stage) <= allowed, $"too many canaries in stage {stage}");
        }

        EtcdSettingsHistoryEntry[] entries = [];
        await RetryAsync(async () => entries = [.. (await Store.GetHistoryAsync(Token)).Where(static entry => entry.RolloutId is not null)]);
        if (!rollout.IsCompletedSuccessfully)
        {
            // It never started, or cannot know how it ended.
            Assert.True(rollout.Exception!.InnerException is EtcdException or EtcdConfigurationException or EtcdSettingsConflictException, $"{rollout.Exception}");
            Assert.InRange(entries.Length, 0, 1);
            return rollout.Exception.InnerException.GetType().Name;
        }

        EtcdRolloutProgress end = await rollout;
        Assert.True(entries is [var entry] && entry.AbortReason is null == (end.Phase == EtcdRolloutPhase.Committed), $"{entries.Length} history entries for {end}");
        Assert.True(end.Phase == EtcdRolloutPhase.Committed || _instances.All(i => _crashed.Contains(i.Provider) || i.Root["Color"] != "blue"), "an aborted change stayed");
        return end.AbortReason is { } reason ? string.Concat(reason.Where(static c => !char.IsDigit(c))) : "Committed";
    }

    private async Task<EtcdRolloutProgress> RollOutAsync(EtcdSettingsStore store, IReadOnlyList<EtcdRolloutStage> stages) => await store.RollOutAsync(
        await store.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = "blue" }, Token),
        "ann",
        null,
        new() { Stages = stages, Bake = TimeSpan.FromSeconds(1), CheckTimeout = TimeSpan.FromSeconds(10), OnProgress = progress => _progress = progress },
        Token);

    private async Task MishapAsync(VirtualPort[] driver)
    {
        (_, EtcdConfigurationProvider provider, VirtualPort[] links) = _instances[_random.Next(_instances.Count)];
        switch (_random.Next(7))
        {
            case 0:
                Array.ForEach(driver, static link => link.Close());
                break;
            case 1:
                Array.ForEach(links, static link => link.Close());
                break;
            case 2:
                // A crash: its report outlives it.
                Array.ForEach(links, static link => link.Close());
                _crashed.Add(provider);
                await provider.DisposeAsync();
                await StartAsync();
                break;
            case 3:
                await RetryAsync(async () => await _client.Kv.PutAsync(prefix + "Color", "black", null, Token));
                break;
            case 4:
                await RetryAsync(async () => await _client.Kv.PutAsync(prefix + "Other", "1", null, Token));
                break;
            case 5:
                await RetryAsync(() => Store.AbortRolloutAsync("bob", null, null, Token));
                break;
            default:
                await RetryAsync(() => Store.PromoteRolloutAsync(all: false, null, Token));
                break;
        }
    }

    private VirtualPort[] Link() => Array.ConvertAll(cluster, world.NewPort);

    private async Task StartAsync()
    {
        // A load blocks, and the neighbor's may be in progress.
        await UntilAsync(static () => !SerialPool.IsBlocked);
        VirtualPort[] links = Link();
        IConfigurationRoot root = new RegisteredSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.TimeProvider) = (UrlsOf(links), true, world.Clock);
            (source.AddPrefix(prefix).ReportAs, source.InstanceName) = ("orders", $"{prefix[0]}{_instances.Count}");
        }).Root;
        EtcdConfigurationProvider provider = root.GetEtcdProviders().Single();
        Assert.Null(provider.Status.RolloutId);
        ChangeToken.OnChange(root.GetReloadToken, () =>
        {
            // Reading the color is what tries it.
            if (root["Color"] is not null && provider.Status.RolloutId is not null)
                _canaries.TryAdd(root, _progress!.Stage);
        });
        _instances.Add((root, provider, links));
    }
}
