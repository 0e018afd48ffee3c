using Etcd.Client;

namespace Etcd.Bench.Features;

/// <summary>The pages of Etcd.Browser. An operation loads a page in Chromium, until it shows its data.</summary>
internal static class PageFeatures
{
    public static Feature[] All { get; } =
    [
        Page("keys", 1000, static scene => scene.FillAsync(), "folder", "body:has([role=treeitem]) .facts dd:not(:empty)"),
        Page("settings", 1000, static scene => scene.FillAsync(), "prefix", "[aria-label='Effective settings'] tbody tr") with { IsAtLimit = true },
        Page("leases", 100, static scene => scene.RepeatAsync(scene.Size, _ => scene.OpenSessionAsync())),
        Page("locks", 100, LockAsync),
        Page("schedules", 50, static scene => WorkFeatures.StartSchedulesAsync(scene, instances: 1)),
    ];

    /// <param name="name">The page's path, and what it lists.</param>
    /// <param name="size">The usual size.</param>
    /// <param name="fill">Creates what it lists.</param>
    /// <param name="parameter">The query parameter that takes the scene's prefix; null if the page shows the whole store.</param>
    /// <param name="rows">The selector of its rows.</param>
    private static Feature Page(string name, int size, Func<FeatureScene, Task> fill, string? parameter = null, string rows = "tbody tr")
    {
        return new($"page-{name}", size, name, PrepareAsync) { IsOursOnly = true };

        async Task<FeatureLoad> PrepareAsync(FeatureScene scene)
        {
            await fill(scene);
            BrowserTab tab = await scene.Stage.OpenTabAsync(scene.Stop);
            string path = parameter is null ? name : $"{name}?{parameter}={Uri.EscapeDataString(scene.Prefix)}";
            return new([() => tab.ShowAsync(path, rows)]) { ResetAsync = tab.LeaveAsync };
        }
    }

    private static Task LockAsync(FeatureScene scene)
    {
        EtcdLocks locks = scene.Keep(new EtcdLocks(scene.Client));
        return scene.RepeatAsync(scene.Size, async i => await locks.AcquireAsync($"{scene.Prefix}{i}", scene.Stop));
    }
}
