using System.Runtime.CompilerServices;
using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>
/// A local copy of a range, kept up to date by a watch, so that reads need no request. Each view shows the range at exactly one
/// revision. Safe for concurrent use.
/// </summary>
/// <remarks>
/// While the cluster cannot be reached, the copy stays as it was and then catches up. It lists the range again if the history
/// was compacted meanwhile or another cluster responds. It also keeps recent changes, so any number of readers can watch it
/// (<see cref="WatchAsync"/>) at the cost of one watch on the cluster.
/// </remarks>
/// <example>
/// <code>
/// await using EtcdCache cache = await EtcdCache.StartAsync(client, EtcdRange.Prefix("config/"));
/// EtcdKeyValue? color = cache.Get("config/color");                    // from the local copy
/// EtcdCacheView latest = await cache.GetLatestAsync();                // includes every write acknowledged before
/// EtcdPutResult put = await client.Kv.PutAsync("config/color", "red");
/// EtcdCacheView mine = await cache.GetAtLeastAsync(put.Revision);     // with this put
/// </code>
/// </example>
public sealed partial class EtcdCache : IAsyncDisposable
{
    // How often to request the watch's progress while a caller waits for a revision that changes nothing in the range.
    private static readonly TimeSpan ProgressRequestInterval = TimeSpan.FromMilliseconds(50);

    private readonly IEtcdClient _client;
    private readonly EtcdRange _range;
    private readonly CancellationTokenSource _ending = new();
    private readonly Lock _gate = new();
    private readonly CacheHistory _history;
    private TaskCompletionSource _changed = NewSignal();
    private EtcdCacheView _current = new(0);
    private EtcdCacheView? _building;
    private Exception? _failure;
    private Task _running = Task.CompletedTask;

    private EtcdCache(IEtcdClient client, EtcdRange range, EtcdCacheOptions options)
    {
        _client = client;
        _range = range;
        _history = new CacheHistory(options.HistoryRevisions, options.HistoryBytes);
    }

    /// <summary>The latest view of the range in this process.</summary>
    public EtcdCacheView Current => Volatile.Read(ref _current);

    /// <summary>Starts a cache and returns once it is complete.</summary>
    /// <exception cref="EtcdException">The range cannot be read.</exception>
    public static ValueTask<EtcdCache> StartAsync(IEtcdClient client, EtcdRange range, CancellationToken cancellationToken = default) =>
        StartAsync(client, range, null, cancellationToken);

    /// <summary>Starts a cache and returns once it is complete.</summary>
    /// <param name="client">The client to use.</param>
    /// <param name="range">The range to copy.</param>
    /// <param name="options">How much history to keep; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="EtcdException">The range cannot be read.</exception>
    public static async ValueTask<EtcdCache> StartAsync(
        IEtcdClient client, EtcdRange range, EtcdCacheOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= new EtcdCacheOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.HistoryRevisions, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.HistoryBytes, 1, nameof(options));
        var cache = new EtcdCache(client, range, options);
        cache._running = Background.Run(cache.RunAsync);
        try
        {
            await cache.GetAtLeastAsync(1, cancellationToken).ConfigureAwait(false);
            return cache;
        }
        catch
        {
            await cache.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Gets a key from the cache; null if it does not exist.</summary>
    public EtcdKeyValue? Get(EtcdKey key) => Current.Get(key);

    /// <summary>Waits until the cache has reached a revision.</summary>
    /// <returns>A view at that revision or a later one.</returns>
    /// <exception cref="EtcdException">The watch has failed permanently.</exception>
    public async ValueTask<EtcdCacheView> GetAtLeastAsync(long revision, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            Task changed = Changed();
            EtcdCacheView view = Current;
            if (view.Revision >= revision)
                return view;
            if (view.Revision != 0)
                await _client.Watch.RequestProgressAsync(cancellationToken).ConfigureAwait(false);
            await Task.WhenAny(changed, Task.Delay(ProgressRequestInterval, cancellationToken)).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Asks the cluster for its current revision and waits until the cache has reached it.</summary>
    /// <returns>A view that contains every write acknowledged before the call.</returns>
    public async ValueTask<EtcdCacheView> GetLatestAsync(CancellationToken cancellationToken = default)
    {
        var countOnly = new EtcdRangeOptions { CountOnly = true };
        EtcdRangeResult count = await _client.Kv.GetRangeAsync(EtcdRange.Single(_range.Start), countOnly, cancellationToken).ConfigureAwait(false);
        return await GetAtLeastAsync(count.Header.Revision, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Yields the current view, then a new one after each change. A slow reader gets the newest view and skips those in between.</summary>
    /// <exception cref="EtcdException">The watch has failed permanently.</exception>
    public async IAsyncEnumerable<EtcdCacheView> FollowAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        EtcdCacheView? told = null;
        while (true)
        {
            Task changed = Changed();
            EtcdCacheView view = Current;
            if (!ReferenceEquals(view.Map, told?.Map))
            {
                told = view;
                yield return view;
            }
            else
            {
                await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Ends the watch. Pending waits fail with <see cref="ObjectDisposedException"/>.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        Fail(new ObjectDisposedException(nameof(EtcdCache)));
    }

    private static TaskCompletionSource NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private async Task RunAsync()
    {
        var options = new EtcdWatchOptions { OnCompaction = EtcdCompactionPolicy.ListAgain, ReportProgress = true };
        try
        {
            await foreach (EtcdWatchBatch batch in _client.Watch.GetThenWatchAsync(_range, options, _ending.Token).ConfigureAwait(false))
                Take(batch);
            Fail(new ObjectDisposedException(nameof(EtcdCache)));
        }
        catch (Exception e)
        {
            // Catch every exception: otherwise pending waits would never end.
            Fail(_ending.IsCancellationRequested ? new ObjectDisposedException(nameof(EtcdCache)) : e);
        }
    }

    // A snapshot in several parts becomes visible only when complete.
    private void Take(EtcdWatchBatch batch)
    {
        EtcdCacheView next = (_building ?? _current).With(batch);
        bool partial = batch.Kind == EtcdWatchBatchKind.Snapshot && !batch.EndsSnapshot;
        _building = partial ? next : null;
        if (partial)
            return;
        TaskCompletionSource changed;
        lock (_gate)
        {
            // A listing says nothing about earlier history.
            if (batch.Kind == EtcdWatchBatchKind.Snapshot)
                _history.Restart(batch.Revision);
            else if (batch.Events.Count != 0)
                _history.Add(batch);
            Volatile.Write(ref _current, next);
            changed = _changed;
            _changed = NewSignal();
        }

        changed.TrySetResult();
    }

    private void Fail(Exception failure)
    {
        TaskCompletionSource changed;
        lock (_gate)
        {
            _failure ??= failure;
            changed = _changed;
        }

        changed.TrySetResult();
    }

    private Task Changed()
    {
        lock (_gate)
        {
            ThrowIfFailed();
            return _changed.Task;
        }
    }

    private void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw failure is ObjectDisposedException
                ? new ObjectDisposedException(nameof(EtcdCache))
                : new EtcdException("The watch of the cache failed: " + failure.Message, failure);
        }
    }
}
