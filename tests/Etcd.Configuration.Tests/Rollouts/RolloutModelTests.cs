using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Testing;
using Etcd.TestKit.Network;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration.Tests.Rollouts;

/// <summary>
/// Goal: no more instances run a candidate than its stage allows, and all end on the stored settings. Method: concurrent rollouts on a cluster whose
/// leader is killed again and again. A seed chooses each one's size, stages and mishaps; the timing is real.
/// </summary>
public sealed class RolloutModelTests
{
    private const int Concurrent = 20;

    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "CI")]
    public Task Rollouts_stay_within_their_stages() => RunAsync(Concurrent);

    [Fact]
    [Trait("Category", "Slow")]
    public Task A_thousand_rollouts_stay_within_their_stages() => RunAsync(1000);

    private static async Task RunAsync(int seeds)
    {
        await using EtcdTestCluster cluster = await EtcdTestCluster.StartAsync(cancellationToken: Token);
        var ends = new ConcurrentBag<string>();
        // There are not enough free ports for new proxies in each run.
        var spareLinks = new ConcurrentBag<FaultProxy[]>();
        Task runs = Parallel.ForAsync(0, seeds, new ParallelOptions { MaxDegreeOfParallelism = Concurrent, CancellationToken = Token }, async (seed, _) =>
        {
            await using var run = new Run(cluster, spareLinks, seed);
            ends.Add(await run.RunAsync());
        });
        // Each election renews all leases, so every other pause is long enough for that of a dead driver to expire.
        for (int kills = 0; await Task.WhenAny(runs, Task.Delay(TimeSpan.FromSeconds(kills % 2 == 0 ? 2 : 10), Token)) != runs; kills++)
        {
            EtcdTestServer leader = await cluster.GetLeaderAsync(Token);
            await leader.KillAsync();
            await leader.RestartAsync(Token);
        }

        await Task.WhenAll(spareLinks.SelectMany(static links => links).Select(static link => link.DisposeAsync().AsTask()));
        await runs;
        TestContext.Current.TestOutputHelper!.WriteLine(string.Join('\n', ends.CountBy(static end => end).OrderByDescending(static count => count.Value)));
        Assert.Contains(ends, static end => end != "Committed");
    }

    private sealed class Run(EtcdTestCluster cluster, ConcurrentBag<FaultProxy[]> spareLinks, int seed) : IAsyncDisposable
    {
        private readonly Random _random = new(seed);
        private readonly string _prefix = $"m{seed}/";
        private readonly EtcdClient _client = cluster.CreateClient();
        private readonly List<(IConfigurationRoot Root, EtcdConfigurationProvider Provider, FaultProxy[] Links)> _instances = [];
        private readonly List<FaultProxy[]> _links = [];
        private readonly HashSet<FaultProxy> _cut = [];

        // For each instance that has run the candidate, the stage that the driver had announced by then.
        private readonly ConcurrentDictionary<IConfigurationRoot, int> _canaries = new();
        private readonly HashSet<EtcdConfigurationProvider> _crashed = [];
        private EtcdRolloutProgress? _progress;

        private EtcdSettingsStore Store => new(_client, _prefix);

        public async Task<string> RunAsync()
        {
            await RetryAsync(async () => await _client.Kv.PutAsync(_prefix + "Color", "red", null, Token));
            for (int i = _random.Next(1, 7); i > 0; i--)
                await Task.Run(Start, Token);
            await UntilAsync("reports", async () => (await Store.GetInstancesAsync(Token)).Count == _instances.Count);

            IReadOnlyList<EtcdRolloutStage> stages = EtcdRolloutStage.ParseList(_random.GetItems(["1,25%,100%", "1,2", "50%", "1,50%,100%"], 1)[0]);
            FaultProxy[] links = Link();
            await using var driver = new EtcdClient(UrlsOf(links));
            Task<EtcdRolloutProgress> rollout = RollOutAsync(new EtcdSettingsStore(driver, _prefix), stages);
            for (int i = _random.Next(3); i > 0; i--)
            {
                await Task.WhenAny(rollout, Task.Delay(_random.Next(1500), Token));
                await MishapAsync(links);
            }

            await ((Task)rollout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            await UntilAsync("all to go back, even those that are cut off", async () =>
                await Store.GetRolloutProgressAsync(Token) is null && _instances.All(i => i.Provider.Status.RolloutId is null || _crashed.Contains(i.Provider)));
            Reconnect(_cut.Except(links));
            return await VerifyAsync(rollout, stages);
        }

        public async ValueTask DisposeAsync()
        {
            await Task.WhenAll(_instances.Select(static i => i.Provider.DisposeAsync().AsTask()));
            Reconnect(_cut);
            _links.ForEach(spareLinks.Add);
            await _client.DisposeAsync();
        }

        private static string UrlsOf(FaultProxy[] links) => string.Join(',', links.Select(static link => link.Url));

        private async Task<string> VerifyAsync(Task<EtcdRolloutProgress> rollout, IReadOnlyList<EtcdRolloutStage> stages)
        {
            await UntilAsync("all to have the stored settings", async () => await Store.ExportAsync(Token) is var stored
                && _instances.All(i => _crashed.Contains(i.Provider) || (i.Root["Color"] == stored["Color"] && i.Root["Other"] == stored.GetValueOrDefault("Other"))));
            foreach (int stage in _canaries.Values.Distinct())
            {
                int allowed = stage == 0 ? 0 : stages.Take(stage).Max(s => s.SizeFor(_instances.Count));
                Assert.True(_canaries.Values.Count(s => s <= stage) <= allowed, $"seed {seed}: too many canaries in stage {stage}");
            }

            EtcdSettingsHistoryEntry[] entries = [];
            await RetryAsync(async () => entries = [.. (await Store.GetHistoryAsync(Token)).Where(static entry => entry.RolloutId is not null)]);
            if (!rollout.IsCompletedSuccessfully)
            {
                // It never started, or cannot know how it ended.
                Assert.True(rollout.Exception!.InnerException is EtcdException or EtcdConfigurationException or EtcdSettingsConflictException, $"seed {seed}: {rollout.Exception}");
                Assert.True(entries.Length <= 1, $"seed {seed}");
                return rollout.Exception.InnerException.GetType().Name;
            }

            EtcdRolloutProgress end = await rollout;
            Assert.True(entries is [var entry] && entry.AbortReason is null == (end.Phase == EtcdRolloutPhase.Committed), $"seed {seed}: {end}");
            Assert.True(end.Phase == EtcdRolloutPhase.Committed || _instances.All(i => _crashed.Contains(i.Provider) || i.Root["Color"] != "blue"), $"seed {seed}");
            return end.AbortReason is { } reason ? string.Concat(reason.Where(static c => !char.IsDigit(c))) : "Committed";
        }

        private async Task<EtcdRolloutProgress> RollOutAsync(EtcdSettingsStore store, IReadOnlyList<EtcdRolloutStage> stages) => await store.RollOutAsync(
            await store.PlanEditAsync(new Dictionary<string, string?> { ["Color"] = "blue" }, Token),
            "ann",
            null,
            new()
            {
                Stages = stages,
                Bake = TimeSpan.FromMilliseconds(200),
                CheckTimeout = TimeSpan.FromSeconds(3),
                Interval = TimeSpan.FromMilliseconds(200),
                Patience = TimeSpan.FromSeconds(3),
                OnProgress = progress => Volatile.Write(ref _progress, progress),
            },
            Token);

        private async Task MishapAsync(FaultProxy[] driver)
        {
            (_, EtcdConfigurationProvider provider, FaultProxy[] links) = _instances[_random.Next(_instances.Count)];
            switch (_random.Next(7))
            {
                case 0:
                    await CutAsync(driver);
                    break;
                case 1:
                    await CutAsync(links);
                    break;
                case 2:
                    // A crash: its report outlives it.
                    await CutAsync(links);
                    _crashed.Add(provider);
                    await provider.DisposeAsync();
                    await Task.Run(Start, Token);
                    break;
                case 3:
                    await RetryAsync(async () => await _client.Kv.PutAsync(_prefix + "Color", "black", null, Token));
                    break;
                case 4:
                    await RetryAsync(async () => await _client.Kv.PutAsync(_prefix + "Other", "1", null, Token));
                    break;
                case 5:
                    await RetryAsync(() => Store.AbortRolloutAsync("bob", null, null, Token));
                    break;
                default:
                    await RetryAsync(() => Store.PromoteRolloutAsync(all: false, null, Token));
                    break;
            }

            async Task CutAsync(FaultProxy[] cut)
            {
                foreach (FaultProxy link in cut.Where(_cut.Add))
                {
                    await link.RefuseAsync();
                    link.Reset();
                }
            }
        }

        private void Reconnect(IEnumerable<FaultProxy> links)
        {
            foreach (FaultProxy link in links.ToArray().Where(_cut.Remove))
                link.Accept();
        }

        private FaultProxy[] Link()
        {
            FaultProxy[] links = spareLinks.TryTake(out FaultProxy[]? spare) ? spare : [.. cluster.Members.Select(static member => FaultProxy.Start(member.Url))];
            _links.Add(links);
            return links;
        }

        private void Start()
        {
            FaultProxy[] links = Link();
            IConfigurationRoot root = new ConfigurationBuilder().AddEtcd(source =>
            {
                (source.ConnectionString, source.ReloadOnChange, source.LoadTimeout) = (UrlsOf(links), true, Deadline);
                (source.AddPrefix(_prefix).ReportAs, source.InstanceName) = ("orders", $"{seed}-{_instances.Count}");
            }).Build();
            EtcdConfigurationProvider provider = root.GetEtcdProviders().Single();
            Assert.Null(provider.Status.RolloutId);
            ChangeToken.OnChange(root.GetReloadToken, () =>
            {
                if (provider.Status.RolloutId is not null)
                    _canaries.TryAdd(root, Volatile.Read(ref _progress)!.Stage);
            });
            _instances.Add((root, provider, links));
        }

        private Task RetryAsync(Func<Task> call) => UntilAsync("a call", async () =>
        {
            await call();
            return true;
        });

        private async Task UntilAsync(string what, Func<Task<bool>> holds)
        {
            for (long start = TimeProvider.System.GetTimestamp(); ; await Task.Delay(100, Token))
            {
                Assert.True(TimeProvider.System.GetElapsedTime(start) < Deadline, $"seed {seed}: waited in vain for {what}");
                try
                {
                    if (await holds())
                        return;
                }
                catch (EtcdException e) when (e is EtcdUnavailableException or EtcdTimeoutException)
                {
                    // The leader was killed.
                }
            }
        }
    }
}
