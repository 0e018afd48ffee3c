using System.Collections.Immutable;
using Etcd.Client;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Reading;

/// <summary>
/// The content of the provider's ranges at one revision. Immutable. Invariant: all of it belongs to <see cref="Revision"/>, which keeps the
/// configuration from mixing revisions.
/// </summary>
internal sealed class StoreView
{
    private readonly ImmutableArray<ImmutableSortedDictionary<EtcdKey, EtcdKeyValue>> _roots;

    public StoreView(ulong clusterId, long revision, ImmutableArray<ImmutableSortedDictionary<EtcdKey, EtcdKeyValue>> roots)
    {
        ClusterId = clusterId;
        Revision = revision;
        ContentRevision = revision;
        _roots = roots;
    }

    /// <summary>The id of the cluster that the revision belongs to; 0 if unknown.</summary>
    public ulong ClusterId { get; }

    public long Revision { get; }

    /// <summary>
    /// The revision of the last change or read. The content certainly includes everything up to it. Beyond it, only the store's progress reports say
    /// that nothing changed, and old members send those too early.
    /// </summary>
    public long ContentRevision { get; private init; }

    /// <summary>The ranges that count as empty, because the user may not read them.</summary>
    public IReadOnlyList<EtcdRange> Skipped { get; init; } = [];

    /// <summary>Whether there are no keys.</summary>
    public bool IsEmpty => _roots.All(root => root.IsEmpty);

    /// <summary>All keys.</summary>
    public IEnumerable<EtcdKeyValue> Items => _roots.SelectMany(root => root.Values);

    /// <summary>The same content at a later revision that did not change it.</summary>
    public StoreView At(long revision) => new(ClusterId, revision, _roots) { ContentRevision = ContentRevision, Skipped = Skipped };

    /// <summary>The same content, with further ranges that must not be read.</summary>
    public StoreView Without(IEnumerable<EtcdRange> ranges) => new(ClusterId, Revision, _roots) { Skipped = [.. Skipped.Union(ranges)] };

    public EtcdKeyValue? Find(EtcdKey key) => _roots.Select(root => root.GetValueOrDefault(key)).FirstOrDefault(static item => item is not null);

    /// <summary>The content with some keys replaced, or deleted for null. It belongs to no revision, and is good only for <see cref="In"/>.</summary>
    public StoreView With(IEnumerable<(EtcdKey Key, EtcdKeyValue? Item)> changes)
    {
        var all = Items.ToImmutableSortedDictionary(static item => item.Key, static item => item).ToBuilder();
        foreach ((EtcdKey key, EtcdKeyValue? item) in changes)
        {
            if (item is null)
                all.Remove(key);
            else
                all[key] = item;
        }

        return new(ClusterId, Revision, [all.ToImmutable()]);
    }

    /// <summary>The content of one range.</summary>
    public ImmutableSortedDictionary<EtcdKey, EtcdKeyValue> Root(int index) => _roots[index];

    /// <summary>Returns the settings keys of a range within one of the provider's, in order.</summary>
    public IEnumerable<EtcdKeyValue> In(EtcdRange range) =>
        from root in _roots from pair in root where range.Contains(pair.Key) && !BookkeepingKeys.Contains(pair.Key) select pair.Value;
}
