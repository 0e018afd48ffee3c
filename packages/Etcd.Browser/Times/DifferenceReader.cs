using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Times;

/// <summary>A key that is not as it was.</summary>
/// <param name="Key">The key.</param>
/// <param name="Kind">The label in the list: new, deleted or changed.</param>
internal sealed record Difference(EtcdKey Key, string Kind)
{
    /// <summary>Compares two states of a key, each null if it did not exist. Returns null if the values are equal.</summary>
    public static Difference? Between(EtcdKeyValue? then, EtcdKeyValue? now) =>
        then?.Value == now?.Value ? null : new((then ?? now)!.Key, then is null ? "new" : now is null ? "deleted" : "changed");
}

/// <summary>The differences between a revision and now.</summary>
/// <param name="Keys">The keys, in order.</param>
/// <param name="IsWhole">Whether these are all.</param>
internal sealed record Differences(IReadOnlyList<Difference> Keys, bool IsWhole);

/// <summary>
/// Finds the keys that differ between a revision and now. A short history is replayed, which is cheap however many keys there are. For a
/// long one, the two states are compared: part of a history proves nothing, because the rest may undo it.
/// </summary>
internal sealed class DifferenceReader(EtcdClient client, KeyRanges readable)
{
    public const int KeysMax = 1000;

    private const long BytesMax = 64 * 1024 * 1024;

    private static readonly TimeSpan AskPause = TimeSpan.FromMilliseconds(50);

    public async Task<Differences> ReadAsync(EtcdRange range, long revision, CancellationToken cancellationToken)
    {
        var found = new List<Difference>();
        foreach (EtcdRange part in readable.Within(range))
        {
            found.AddRange(await ReplayAsync(part, revision, cancellationToken) ?? await CompareAsync(part, revision, cancellationToken));
            if (found.Count > KeysMax)
                return new(found[..KeysMax], IsWhole: false);
        }

        return new(found, IsWhole: true);
    }

    /// <summary>Stops once there are more differences than are shown.</summary>
    private async Task<List<Difference>> CompareAsync(EtcdRange range, long revision, CancellationToken cancellationToken)
    {
        await using IAsyncEnumerator<EtcdKeyValue> past = List(revision), present = List(0);
        (bool hasPast, bool hasPresent) = (await past.MoveNextAsync(), await present.MoveNextAsync());
        var found = new List<Difference>();
        while ((hasPast || hasPresent) && found.Count <= KeysMax)
        {
            int order = !hasPresent ? -1 : !hasPast ? 1 : past.Current.Key.CompareTo(present.Current.Key);
            if (Difference.Between(order <= 0 ? past.Current : null, order >= 0 ? present.Current : null) is { } difference)
                found.Add(difference);

            if (order <= 0)
                hasPast = await past.MoveNextAsync();

            if (order >= 0)
                hasPresent = await present.MoveNextAsync();
        }

        return found;

        IAsyncEnumerator<EtcdKeyValue> List(long at) =>
            client.Kv.ListAsync(range, new() { Revision = at }, cancellationToken).GetAsyncEnumerator(cancellationToken);
    }

    /// <returns>Null if the history is too long.</returns>
    private async Task<List<Difference>?> ReplayAsync(EtcdRange range, long revision, CancellationToken cancellationToken)
    {
        long now = (await client.Kv.GetRangeAsync(range, new() { KeysOnly = true, Limit = 1 }, cancellationToken)).Header.Revision;
        if (now <= revision)
            return [];

        var found = new SortedDictionary<EtcdKey, (EtcdKeyValue? Then, EtcdKeyValue? Now)>();
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // The last changes of the store may be of other keys, so the watch has to say when it has told all.
        Task asking = AskAsync(end.Token);
        try
        {
            long bytes = 0;
            var options = new EtcdWatchOptions { StartRevision = revision + 1, ReturnPrevious = true, ReportProgress = true };
            await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, options, end.Token))
            {
                foreach (EtcdWatchEvent change in batch.Events)
                {
                    EtcdKeyValue? item = change.Type == EtcdEventType.Put ? change.KeyValue : null;
                    found[change.Key] = (found.GetValueOrDefault(change.Key, (change.Previous, null)).Then, item);
                    bytes += change.Value.Length + (change.Previous?.Value.Length ?? 0);
                }

                if (batch.Revision >= now)
                    break;

                if (found.Count >= KeysMax || bytes >= BytesMax)
                    return null;
            }

            return [.. found.Values.Select(static key => Difference.Between(key.Then, key.Now)).OfType<Difference>()];
        }
        finally
        {
            await end.CancelAsync();
            await asking.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task AskAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(AskPause, cancellationToken);
            await client.Watch.RequestProgressAsync(cancellationToken);
        }
    }
}
