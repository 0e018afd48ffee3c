using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Mapping;

/// <summary>
/// The content of the provider's ranges at one revision. Immutable. Invariant: all of it belongs to <see cref="Revision"/>, which keeps the
/// configuration from mixing revisions.
/// </summary>
/// <param name="clusterId">The cluster.</param>
/// <param name="revision">The revision.</param>
/// <param name="roots">The keys of each range, in order. Nothing may change these lists.</param>
internal sealed class StoreView(ulong clusterId, long revision, List<EtcdKeyValue>[] roots)
{
    private static readonly Comparer<EtcdKeyValue> ByKey = Comparer<EtcdKeyValue>.Create(static (a, b) => a.Key.CompareTo(b.Key));

    /// <summary>The id of the cluster that the revision belongs to; 0 if unknown.</summary>
    public ulong ClusterId => clusterId;

    public long Revision { get; } = revision;

    /// <summary>
    /// The revision of the last change or read. The content certainly includes everything up to it. Beyond it, only the store's progress reports say
    /// that nothing changed, and old members send those too early.
    /// </summary>
    public long ContentRevision { get; private init; } = revision;

    /// <summary>Whether there are no keys.</summary>
    public bool IsEmpty => Array.TrueForAll(roots, static root => root.Count == 0);

    /// <summary>All keys.</summary>
    public IEnumerable<EtcdKeyValue> Items => roots.SelectMany(static root => root);

    /// <summary>Creates a view that belongs to no cluster and can be used only with <see cref="In"/>.</summary>
    public static StoreView Of(long revision, IEnumerable<EtcdKeyValue> items) =>
        new(0, revision, [[.. items.DistinctBy(static item => item.Key).Order(ByKey)]]);

    /// <summary>Returns ordered keys with some replaced, or deleted for null.</summary>
    public static List<EtcdKeyValue> Change(List<EtcdKeyValue> items, IEnumerable<(EtcdKey Key, EtcdKeyValue? Item)> changes)
    {
        List<EtcdKeyValue> all = [.. items];
        foreach ((EtcdKey key, EtcdKeyValue? item) in changes)
        {
            if (IndexOf(all, key) is var at && at >= 0)
                all.RemoveAt(at);
            if (item is not null)
                all.Insert(at < 0 ? ~at : at, item);
        }

        return all;
    }

    /// <summary>The same content at a later revision that did not change it.</summary>
    public StoreView At(long revision) => new(ClusterId, revision, roots) { ContentRevision = ContentRevision };

    public EtcdKeyValue? Find(EtcdKey key) =>
        roots.Select(root => IndexOf(root, key) is >= 0 and int index ? root[index] : null).FirstOrDefault(static item => item is not null);

    /// <summary>The content with some keys replaced, or deleted for null; see <see cref="Of"/>.</summary>
    public StoreView With(IEnumerable<(EtcdKey Key, EtcdKeyValue? Item)> changes) =>
        new(0, Revision, [Change(roots is [var only] ? only : Of(Revision, Items).Root(0), changes)]);

    /// <summary>The content of one range.</summary>
    public List<EtcdKeyValue> Root(int index) => roots[index];

    /// <summary>Returns the settings keys of a range within one of the provider's, in order.</summary>
    public IEnumerable<EtcdKeyValue> In(EtcdRange range) => AllIn(range).Where(static item => !BookkeepingKeys.Contains(item.Key));

    /// <summary>The same with the <see cref="BookkeepingKeys"/>, which saves looking at each key.</summary>
    public IEnumerable<EtcdKeyValue> AllIn(EtcdRange range)
    {
        foreach (List<EtcdKeyValue> root in roots)
        {
            int end = range.IsOpen ? root.Count : CountBelow(root, range.IsSingle ? range.Start.Append("\0") : range.End);
            for (int i = CountBelow(root, range.Start); i < end; i++)
                yield return root[i];
        }
    }

    private static int CountBelow(List<EtcdKeyValue> items, EtcdKey key) => IndexOf(items, key) is var at && at < 0 ? ~at : at;

    private static int IndexOf(List<EtcdKeyValue> items, EtcdKey key) => items.BinarySearch(new(key, default, 0, 0, 0), ByKey);
}
