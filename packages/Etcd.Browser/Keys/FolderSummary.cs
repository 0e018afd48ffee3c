using Etcd.Browser.Stores;
using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>
/// A folder's key count and its most recently changed keys. It applies the changes that it is given, including those that arrive
/// before the response to an older read. Not thread-safe.
/// </summary>
/// <param name="kv">The store.</param>
/// <param name="readable">The keys that the user may read.</param>
/// <param name="path">The folder's prefix; empty for all keys.</param>
/// <param name="at">The revision to show; 0 to follow the newest.</param>
internal sealed class FolderSummary(IEtcdKv kv, KeyRanges readable, EtcdKey path, long at)
{
    // The store looks at all keys of a range to find those that were changed last.
    private const int SortedMax = 20_000;
    private const int LastShown = 12;

    // Changes that arrive while the folder is read. Null at other times.
    private List<Change>? _meanwhile;
    private int _reads;
    private long _revision;

    public EtcdKey Path => path;

    public long At => at;

    /// <summary>How many keys there are; null while that is not known.</summary>
    public long? Count { get; private set; }

    /// <summary>The keys that were changed last, the newest first. Empty for an earlier revision, and for very many keys.</summary>
    public IReadOnlyList<EtcdKeyValue> Last { get; private set; } = [];

    /// <summary>Reloads the summary.</summary>
    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        int read = ++_reads;
        _meanwhile = [];
        (long revision, long count) = await CountAsync(cancellationToken);
        List<EtcdKeyValue> last = at != 0 || count > SortedMax ? [] : await FindLastAsync(revision, cancellationToken);
        // A newer read supersedes this one.
        if (read != _reads)
            return;

        (_revision, Count, Last) = (revision, count, last);
        List<Change> meanwhile = _meanwhile;
        _meanwhile = null;
        Apply(meanwhile);
    }

    /// <summary>Applies changes, ignoring those that are already reflected.</summary>
    public void Apply(IReadOnlyList<Change> changes)
    {
        if (at != 0)
            return;

        _meanwhile?.AddRange(changes);
        foreach (Change change in changes.Where(c => c.Revision > _revision))
        {
            foreach (EtcdWatchEvent one in change.Events.Where(e => e.Key.StartsWith(path)))
                Apply(one);
        }
    }

    /// <summary>Counts the keys.</summary>
    public async Task<(long Revision, long Count)> CountAsync(CancellationToken cancellationToken)
    {
        (long revision, long count) = (at, 0);
        foreach (EtcdRange range in readable.Within(EtcdRange.Prefix(path)))
        {
            EtcdRangeResult found = await kv.GetRangeAsync(range, new() { CountOnly = true, Revision = revision }, cancellationToken);
            revision = revision == 0 ? found.Header.Revision : revision;
            count += found.Count;
        }

        return (revision, count);
    }

    private void Apply(EtcdWatchEvent change)
    {
        Count += change.Type == EtcdEventType.Delete ? -1 : change.KeyValue.Version == 1 ? 1 : 0;
        IEnumerable<EtcdKeyValue> others = Last.Where(i => i.Key != change.Key);
        Last = [.. (change.Type == EtcdEventType.Put ? others.Prepend(change.KeyValue) : others).Take(LastShown)];
    }

    private async Task<List<EtcdKeyValue>> FindLastAsync(long revision, CancellationToken cancellationToken)
    {
        var last = new List<EtcdKeyValue>();
        var options = new EtcdRangeOptions
        {
            KeysOnly = true,
            SortBy = EtcdSortBy.ModRevision,
            Order = EtcdSortOrder.Descending,
            Limit = LastShown,
            Revision = revision,
        };
        foreach (EtcdRange range in readable.Within(EtcdRange.Prefix(path)))
            last.AddRange((await kv.GetRangeAsync(range, options, cancellationToken)).Items);

        return [.. last.OrderByDescending(static i => i.ModRevision).Take(LastShown)];
    }
}
