using System.Collections.Concurrent;
using Etcd.Client;
using Etcd.Configuration.Mapping;
using Etcd.Protocol.Testing;

namespace Etcd.Configuration.Reloading;

/// <summary>Runs the asynchronous parsers, and keeps their results until a key changes or a refresh replaces them. Safe for concurrent use.</summary>
internal sealed class AsyncParsers(IReadOnlyList<SettingNameMapper> selections, TimeSpan timeout, TimeProvider clock)
{
    // Enough to hide a vault's latency, and below the burst at which it throttles.
    private const int CallsMax = 16;

    private readonly ConcurrentDictionary<Source, Result> _cache = [];

    public bool Any => selections.Any(static selection => selection.AsyncParser is not null);

    /// <summary>Parses the keys of a view, all within one load timeout.</summary>
    /// <param name="view">The keys.</param>
    /// <param name="refreshes">Whether to parse unchanged keys too. One that fails keeps its earlier result for later calls.</param>
    /// <param name="keeps">Whether to cache the results. An overlay's results must not replace those of the current settings.</param>
    /// <param name="cancellation">Cancels the parsers.</param>
    public async Task<ParsedValues> ParseAsync(StoreView view, bool refreshes, bool keeps, CancellationToken cancellation)
    {
        var values = new ParsedValues();
        (SettingNameMapper Selection, EtcdKeyValue Item)[] all =
            [.. from selection in selections where selection.AsyncParser is not null from item in view.In(selection.Range) select (selection, item)];
        using var timer = new CancellationTokenSource(timeout, clock.ForRetries);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timer.Token, cancellation);
        CancellationToken token = limit.Token;
        await Parallel.ForEachAsync(all, new ParallelOptions { MaxDegreeOfParallelism = CallsMax, TaskScheduler = TaskScheduler.Default }, async (key, _) =>
        {
            (SettingNameMapper selection, EtcdKeyValue item) = key;
            try
            {
                if (refreshes || !_cache.TryGetValue(new(selection, item.Key), out Result? known) || !IsSame(known.Item, item))
                {
                    // The timeout also holds for a parser that blocks or ignores its token.
                    known = new(item, await Task.Run(async () => (await selection.AsyncParser!(item, token).ConfigureAwait(false)).ToArray(), token)
                        .WaitAsync(token).ConfigureAwait(false));
                    if (keeps)
                        _cache[new(selection, item.Key)] = known;
                }

                values.Add(selection, item, known.Settings);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                values.Fail(selection, item, timer.IsCancellationRequested ? new TimeoutException() : e);
            }
        }).ConfigureAwait(false);

        foreach (Source deleted in !keeps ? [] : _cache.Keys.Except(all.Select(static key => new Source(key.Selection, key.Item.Key))))
            _cache.TryRemove(deleted, out _);
        return values;
    }

    // After a restore, a revision may come again with another value.
    private static bool IsSame(EtcdKeyValue one, EtcdKeyValue other) => one.ModRevision == other.ModRevision && one.Value == other.Value;

    private sealed record Source(SettingNameMapper Selection, EtcdKey Key);

    private sealed record Result(EtcdKeyValue Item, KeyValuePair<string, string?>[] Settings);
}
