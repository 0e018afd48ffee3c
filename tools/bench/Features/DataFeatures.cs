using System.Text;
using Etcd.Client;
using Microsoft.Extensions.Configuration;

namespace Etcd.Bench.Features;

/// <summary>Reading, changing and following keys. Where a feature follows keys, an operation is a change and the wait until it shows.</summary>
internal static class DataFeatures
{
    private const int Accounts = 1000;

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    public static Feature[] All { get; } =
    [
        new("range", 100, "callers", ReadAsync),
        new("stm", 5, "callers", TransferAsync),
        new("watch-start", 100, "open watches", StartWatchAsync),
        new("cache", 1000, "keys", FollowCacheAsync),
        new("mirror", 1000, "keys", FollowMirrorAsync),
        new("discovery", 100, "endpoints", FollowEndpointsAsync),
        new("provider", 1000, "settings", FollowSettingsAsync),
        new("gateway", 5, "callers", ReadJsonAsync),
    ];

    private static async Task<FeatureLoad> ReadAsync(FeatureScene scene)
    {
        await scene.FillAsync();
        return await scene.CallersAsync(i => Task.FromResult<Func<Task>>(
            async () => await scene.Client.Kv.GetAsync($"{scene.Prefix}{i}", null, scene.Stop)));
    }

    private static Task<FeatureLoad> TransferAsync(FeatureScene scene) => scene.CallersAsync(caller =>
    {
        var random = new Random(caller);
        return Task.FromResult<Func<Task>>(async () =>
        {
            (string from, string to) = ($"{scene.Prefix}from/{random.Next(Accounts)}", $"{scene.Prefix}to/{random.Next(Accounts)}");
            await scene.Client.Kv.RunStmAsync(
                async stm =>
                {
                    (EtcdValue? first, EtcdValue? second) = (await stm.GetAsync(from), await stm.GetAsync(to));
                    stm.Put(from, second ?? FeatureScene.Value);
                    stm.Put(to, first ?? FeatureScene.Value);
                },
                null,
                scene.Stop);
        });
    });

    private static async Task<FeatureLoad> StartWatchAsync(FeatureScene scene)
    {
        await scene.RepeatAsync(scene.Size, async i => scene.Keep(await StartAsync($"{i}")));
        return new([async () => await (await StartAsync("new")).DisposeAsync()]);

        ValueTask<EtcdWatcher> StartAsync(string name) => scene.Client.Watch.StartAsync(EtcdRange.Prefix($"{scene.Prefix}{name}/"), null, scene.Stop);
    }

    private static async Task<FeatureLoad> FollowCacheAsync(FeatureScene scene)
    {
        await scene.FillAsync();
        EtcdCache cache = scene.Keep(await EtcdCache.StartAsync(scene.Client, EtcdRange.Prefix(scene.Prefix), scene.Stop));
        return new([async () =>
        {
            await scene.Client.Kv.PutAsync(scene.Prefix + "0", FeatureScene.Value, null, scene.Stop);
            await cache.GetLatestAsync(scene.Stop);
        }]);
    }

    private static async Task<FeatureLoad> FollowMirrorAsync(FeatureScene scene)
    {
        await scene.FillAsync();
        string copies = "copy/" + scene.Prefix;
        scene.DeleteLater(copies);
        var options = new EtcdMirrorOptions { Prefix = scene.Prefix, DestinationPrefix = copies, FenceKey = copies + "fence" };
        var mirror = new EtcdMirror(scene.Client, await scene.ConnectAsync(), options);
        var ending = new CancellationTokenSource();
        Task running = mirror.RunAsync(ending.Token);
        scene.Defer(async () => await Task.WhenAll(ending.CancelAsync(), running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing));
        await scene.UntilAsync(() => mirror.Revision != 0);
        IAsyncEnumerator<EtcdWatchBatch> copy = scene.Keep(
            scene.Client.Watch.GetThenWatchAsync(EtcdRange.Single(copies + "0"), null, scene.Stop).GetAsyncEnumerator(scene.Stop));
        await copy.MoveNextAsync();
        return new([async () =>
        {
            await scene.Client.Kv.PutAsync(scene.Prefix + "0", FeatureScene.Value, null, scene.Stop);
            await copy.MoveNextAsync();
        }]);
    }

    private static async Task<FeatureLoad> FollowEndpointsAsync(FeatureScene scene)
    {
        var service = new EtcdEndpointManager(scene.Client, scene.Prefix + "orders");
        await scene.RepeatAsync(scene.Size, AddAsync);
        IAsyncEnumerator<EtcdEndpointSet> sets = scene.Keep(service.FollowAsync(scene.Stop).GetAsyncEnumerator(scene.Stop));
        await sets.MoveNextAsync();
        int port = 0;
        return new([async () =>
        {
            await service.AddAsync("host-0", new EtcdServiceEndpoint($"10.0.0.1:{++port}"), default, scene.Stop);
            await sets.MoveNextAsync();
        }]);

        async Task AddAsync(int i) => await service.AddAsync($"host-{i}", new EtcdServiceEndpoint($"host-{i}:8080"), default, scene.Stop);
    }

    private static async Task<FeatureLoad> FollowSettingsAsync(FeatureScene scene)
    {
        await scene.FillAsync();
        IConfigurationRoot settings = new ConfigurationBuilder().AddEtcd(string.Join(',', scene.Urls), scene.Prefix, reloadOnChange: true).Build();
        scene.Defer(((IDisposable)settings).Dispose);
        int value = 0;
        return new([async () =>
        {
            var reloaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using IDisposable listener = settings.GetReloadToken().RegisterChangeCallback(_ => reloaded.TrySetResult(), null);
            await scene.Client.Kv.PutAsync(scene.Prefix + "0", $"{++value}", null, scene.Stop);
            await reloaded.Task.WaitAsync(scene.Stop);
        }]);
    }

    private static async Task<FeatureLoad> ReadJsonAsync(FeatureScene scene)
    {
        await scene.FillAsync();
        return await scene.CallersAsync(i => Task.FromResult<Func<Task>>(async () =>
        {
            var request = new { key = Encoding.UTF8.GetBytes($"{scene.Prefix}{i}") };
            using HttpResponseMessage response = await Http.PostAsJsonAsync($"{scene.Urls[i % scene.Urls.Length]}/v3/kv/range", request, scene.Stop);
            response.EnsureSuccessStatusCode();
        }));
    }
}
