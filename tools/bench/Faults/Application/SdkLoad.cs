using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Bench.Faults.Clients;
using Etcd.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Primitives;

namespace Etcd.Bench.Faults.Application;

/// <summary>
/// An application that uses the SDK with no retry code. One client makes the calls. Several others watch, reload
/// settings and hold locks, so that every member carries some of their streams.
/// </summary>
internal sealed class SdkLoad(string connectionString, CancellationToken cancellationToken) : IAsyncDisposable
{
    public const int CallsPerSecond = 10;
    public const int Observers = 10;
    public const int Holders = 40;
    public const int HolderTtl = 10;

    // LockAsync has no timeout of its own.
    private static readonly TimeSpan LockTimeout = TimeSpan.FromSeconds(30);

    private readonly string _prefix = $"{Guid.NewGuid():n}/";
    private readonly CancellationTokenSource _stop = new();
    private readonly RequestHistory _puts = new();
    private readonly RequestHistory _reads = new();
    private readonly RequestHistory _locks = new();
    private readonly List<RequestHistory> _events = [];
    private readonly List<RequestHistory> _reloads = [];
    private readonly List<Task> _loops = [];
    private readonly List<ConfigurationManager> _settings = [];
    private readonly Stack<IAsyncDisposable> _owned = [];
    private readonly List<EtcdLock> _held = [];
    private readonly ConcurrentDictionary<string, int> _errors = [];

    /// <summary>The messages of the failed calls, with their counts.</summary>
    public IReadOnlyDictionary<string, int> Errors => _errors;

    private string SettingsPrefix => _prefix + "settings/";

    private string Key => SettingsPrefix + "key";

    public async Task StartAsync()
    {
        EtcdClient caller = Own(new EtcdClient(connectionString));
        EtcdSession session = Own(await caller.Leases.CreateSessionAsync(2 * LockTimeout, cancellationToken));
        Repeat(_puts, async () => await caller.Kv.PutAsync(Key, $"{Guid.NewGuid()}", null, cancellationToken));
        Repeat(_reads, async () => await caller.Kv.GetAsync(Key, null, cancellationToken));
        Repeat(_locks, async () => await (await LockAsync(session)).DisposeAsync());
        for (int i = 0; i < Observers; i++)
            await StartObserverAsync();
    }

    /// <summary>Stops calling, and waits for the outstanding responses.</summary>
    public async Task StopAsync()
    {
        await _stop.CancelAsync();
        // A watch that has failed shows as a gap.
        await Task.WhenAll(_loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Call it after <see cref="StopAsync"/>.</summary>
    public SdkFigures Summarize(long from, long to) => new(
        _puts.Summarize(from, to),
        _reads.Summarize(from, to),
        _locks.Summarize(from, to),
        _events.Max(events => events.Summarize(from, to).LongestGap),
        _reloads.Max(reloads => reloads.Summarize(from, to).LongestGap),
        _held.Count(held => held.IsLost));

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _settings.ForEach(settings => settings.Dispose());
        while (_owned.TryPop(out IAsyncDisposable? owned))
            await owned.DisposeAsync();
        _stop.Dispose();
    }

    private static void RecordNow(RequestHistory history)
    {
        long now = Stopwatch.GetTimestamp();
        history.Add(now, now, succeeded: true);
    }

    private async Task StartObserverAsync()
    {
        EtcdClient client = Own(new EtcdClient(connectionString));
        _events.Add(new RequestHistory());
        _loops.Add(WatchAsync(Own(await client.Watch.StartAsync(EtcdRange.Single(Key), null, cancellationToken)), _events[^1]));

        var settings = new ConfigurationManager();
        _settings.Add(settings);
        _reloads.Add(new RequestHistory());
        settings.AddEtcd(connectionString, SettingsPrefix, optional: true, reloadOnChange: true);
        ChangeToken.OnChange(((IConfiguration)settings).GetReloadToken, RecordNow, _reloads[^1]);

        var ttl = TimeSpan.FromSeconds(HolderTtl);
        for (int i = 0; i < Holders / Observers; i++)
        {
            _held.Add(await LockAsync(Own(await client.Leases.CreateSessionAsync(ttl, cancellationToken))));
            // Spread over one renewal interval: survival depends on how recent the last renewal was.
            await Task.Delay(ttl / 3 / Holders, cancellationToken);
        }
    }

    private async Task WatchAsync(EtcdWatcher watcher, RequestHistory events)
    {
        await foreach (EtcdWatchBatch batch in watcher.WithCancellation(_stop.Token))
        {
            if (batch.Events.Count > 0)
                RecordNow(events);
        }
    }

    private async Task<EtcdLock> LockAsync(EtcdSession session)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(LockTimeout);
        return await new EtcdMutex(session, $"{_prefix}locks/{Guid.NewGuid():n}").LockAsync(limit.Token);
    }

    private void Repeat(RequestHistory history, Func<Task> call)
    {
        _loops.Add(OpenLoop.RunAsync(CallsPerSecond, CallAsync, history, _stop.Token));

        async Task CallAsync()
        {
            try
            {
                await call();
            }
            catch (Exception e)
            {
                _errors.AddOrUpdate(e.Message, 1, (_, count) => count + 1);
                throw;
            }
        }
    }

    private T Own<T>(T owned)
        where T : IAsyncDisposable
    {
        _owned.Push(owned);
        return owned;
    }
}
