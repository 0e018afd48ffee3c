using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Times;

/// <summary>A key that differs between a past revision and now.</summary>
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
/// <param name="client">The client.</param>
/// <param name="readable">The keys that the user may read.</param>
/// <param name="comparedBytesMax">How much of the two states of a readable range is read before the comparison gives up.</param>
internal sealed class DifferenceReader(EtcdClient client, KeyRanges readable, long comparedBytesMax = 256 * 1024 * 1024)
{
    public const int KeysMax = 1000;

    private const long BytesMax = 64 * 1024 * 1024;

    private static readonly TimeSpan AskPause = TimeSpan.FromMilliseconds(50);

    public async Task<Differences> ReadAsync(EtcdRange range, long revision, CancellationToken cancellationToken)
    {
        var found = new List<Difference>();
        foreach (EtcdRange part in readable.Within(range))
        {
            Differences some = await ReplayAsync(part, revision, cancellationToken) is { } replayed
                ? new(replayed, IsWhole: true)
                : await CompareAsync(part, revision, cancellationToken);
            found.AddRange(some.Keys);
            if (!some.IsWhole || found.Count > KeysMax)
                return new([.. found.Take(KeysMax)], IsWhole: false);
        }

        return new(found, IsWhole: true);
    }

    private static int BytesOf(EtcdKeyValue? item) => item is null ? 0 : item.Key.Length + item.Value.Length;

    /// <summary>Stops once there are more differences than are shown, or the byte budget is spent.</summary>
    private async Task<Differences> CompareAsync(EtcdRange range, long revision, CancellationToken cancellationToken)
    {
        await using IAsyncEnumerator<EtcdKeyValue> past = List(revision), present = List(0);
        (bool hasPast, bool hasPresent) = (await past.MoveNextAsync(), await present.MoveNextAsync());
        var found = new List<Difference>();
        long bytes = 0;
        while ((hasPast || hasPresent) && found.Count <= KeysMax && bytes < comparedBytesMax)
        {
            int order = !hasPresent ? -1 : !hasPast ? 1 : past.Current.Key.CompareTo(present.Current.Key);
            (EtcdKeyValue? then, EtcdKeyValue? now) = (order <= 0 ? past.Current : null, order >= 0 ? present.Current : null);
            bytes += BytesOf(then) + BytesOf(now);
            if (Difference.Between(then, now) is { } difference)
                found.Add(difference);

            if (order <= 0)
                hasPast = await past.MoveNextAsync();

            if (order >= 0)
                hasPresent = await present.MoveNextAsync();
        }

        return new(found, IsWhole: !hasPast && !hasPresent);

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
        // The store's latest changes may be to other keys, so only a progress notification shows that the watch has caught up.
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
