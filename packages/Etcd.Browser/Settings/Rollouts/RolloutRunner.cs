using System.Collections.Concurrent;
using Etcd.Browser.Permissions;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings.Rollouts;

/// <summary>
/// Drives the rollouts that visitors start. Each has its own client with its visitor's credentials, so it outlives the page but has no other
/// permissions. Stopping the program aborts them.
/// </summary>
internal sealed partial class RolloutRunner(ILoggerFactory log) : IAsyncDisposable
{
    private static readonly TimeSpan StartPoll = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ConcurrentDictionary<Task, bool> _running = new();

    /// <summary>Returns once the rollout is visible in etcd, or has already ended.</summary>
    /// <exception cref="EtcdConfigurationException">It did not start.</exception>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    public async Task<(ShownRollout Shown, Task<EtcdRolloutProgress> End)> StartAsync(
        EtcdClientOptions connection, Access access, EtcdSettingsPlan plan, string author, string? comment, EtcdRolloutOptions options)
    {
        var client = new EtcdClient(connection, log);
        var store = new EtcdSettingsStore(new PermittedClient(client, () => access), plan.Prefix);
        EtcdRolloutProgress? latest = null;
        Task<EtcdRolloutProgress> rollout = Task.Run(async () =>
        {
            using IDisposable untraced = Untraced.Begin();
            return await store.RollOutAsync(plan, author, comment, options with { OnProgress = progress => Volatile.Write(ref latest, progress) }, _stopping.Token);
        });
        try
        {
            while (await Task.WhenAny(rollout, Task.Delay(StartPoll)) != rollout)
            {
                if (Volatile.Read(ref latest) is { } own && await IsVisibleAsync(store, own.Id))
                    return (new(plan.Prefix, own), rollout);
            }

            return (new(plan.Prefix, await rollout), rollout);
        }
        finally
        {
            Task finished = FinishAsync(rollout, client, plan.Prefix);
            _running[finished] = true;
            _ = finished.ContinueWith(task => _running.TryRemove(task, out _), TaskScheduler.Default);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_running.Keys);
        _stopping.Dispose();
    }

    private static async Task<bool> IsVisibleAsync(EtcdSettingsStore store, string id)
    {
        try
        {
            return (await store.GetRolloutProgressAsync())?.Id == id;
        }
        catch (Exception e) when (e is EtcdException or EtcdConfigurationException)
        {
            // If the fault lasts, the rollout fails and names it.
            return false;
        }
    }

    [LoggerMessage(LogLevel.Warning, "The rollout of '{Prefix}' has failed: {Reason}")]
    private static partial void LogFailure(ILogger logger, string prefix, string reason);

    private async Task FinishAsync(Task rollout, EtcdClient client, string prefix)
    {
        await using (client.ConfigureAwait(false))
        {
            await rollout.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (rollout.Exception?.InnerException is { } failure)
                LogFailure(log.CreateLogger<RolloutRunner>(), prefix, failure.Message);
        }
    }
}
