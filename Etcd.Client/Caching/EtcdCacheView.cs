using System.Collections.Immutable;

namespace Etcd.Client;

/// <summary>A range at one revision of the store. Immutable.</summary>
public sealed class EtcdCacheView
{
    private static readonly ImmutableSortedDictionary<EtcdKey, EtcdKeyValue> Nothing =
        ImmutableSortedDictionary.Create<EtcdKey, EtcdKeyValue>();

    internal EtcdCacheView(long revision, ImmutableSortedDictionary<EtcdKey, EtcdKeyValue>? items = null)
    {
        Revision = revision;
        Map = items ?? Nothing;
    }

    /// <summary>The revision of the store.</summary>
    public long Revision { get; }

    /// <summary>The keys with their values, ordered by key.</summary>
    public IEnumerable<EtcdKeyValue> Items => Map.Values;

    /// <summary>The number of keys.</summary>
    public int Count => Map.Count;

    internal ImmutableSortedDictionary<EtcdKey, EtcdKeyValue> Map { get; }

    /// <summary>Gets a key; null if it does not exist.</summary>
    public EtcdKeyValue? Get(EtcdKey key) => Map.GetValueOrDefault(key);

    /// <summary>The view after applying a watch batch.</summary>
    internal EtcdCacheView With(EtcdWatchBatch batch)
    {
        if (batch.Events.Count == 0 && !batch.StartsSnapshot)
            return new EtcdCacheView(batch.Revision, Map);
        var builder = (batch.StartsSnapshot ? Nothing : Map).ToBuilder();
        foreach (EtcdWatchEvent change in batch.Events)
        {
            if (change.Type == EtcdEventType.Put)
                builder[change.Key] = change.KeyValue;
            else
                builder.Remove(change.Key);
        }

        return new EtcdCacheView(batch.Revision, builder.ToImmutable());
    }
}
