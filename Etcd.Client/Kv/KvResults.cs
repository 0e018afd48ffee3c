using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>The result of a range read.</summary>
public sealed class EtcdRangeResult
{
    internal EtcdRangeResult(RangeResponseFields fields, int prefixLength)
    {
        Header = fields.Header;
        Items = fields.TakeItems(prefixLength);
        More = fields.More;
        Count = fields.Count;
    }

    internal EtcdRangeResult(RangeResponse message, int prefixLength)
    {
        Header = EtcdHeader.From(message.Header);
        Items = EtcdKeyValue.From(message.Kvs, prefixLength);
        More = message.More;
        Count = message.Count;
    }

    internal EtcdRangeResult(EtcdHeader header, EtcdKeyValue[] items, bool more, long count) =>
        (Header, Items, More, Count) = (header, items, more, count);

    /// <summary>The member that responded, and the revision of its store.</summary>
    public EtcdHeader Header { get; }

    /// <summary>The keys with their values, in the requested order.</summary>
    public IReadOnlyList<EtcdKeyValue> Items { get; }

    /// <summary>Whether the limit left out keys.</summary>
    public bool More { get; }

    /// <summary>The number of keys in the range, including those that the limit left out.</summary>
    public long Count { get; }
}

/// <summary>A page of a range that is read in parts.</summary>
public sealed class EtcdPage
{
    internal EtcdPage(ulong clusterId, long revision, IReadOnlyList<EtcdKeyValue> items, bool isLast)
    {
        ClusterId = clusterId;
        Revision = revision;
        Items = items;
        IsLast = isLast;
    }

    /// <summary>The id of the cluster that all pages come from.</summary>
    public ulong ClusterId { get; }

    /// <summary>The revision at which all pages are read.</summary>
    public long Revision { get; }

    /// <summary>The keys, in order.</summary>
    public IReadOnlyList<EtcdKeyValue> Items { get; }

    /// <summary>Whether this is known to be the last page.</summary>
    public bool IsLast { get; }
}

/// <summary>The result of a put.</summary>
/// <param name="Header">The member that responded; its revision is the put's.</param>
/// <param name="Previous">The previous key and value if requested; null if the key did not exist.</param>
public readonly record struct EtcdPutResult(EtcdHeader Header, EtcdKeyValue? Previous)
{
    /// <summary>The revision of the put.</summary>
    public long Revision => Header.Revision;
}

/// <summary>The result of a delete.</summary>
/// <param name="Header">The member that responded; its revision is the delete's, if any key was deleted.</param>
/// <param name="Deleted">The number of deleted keys.</param>
/// <param name="Previous">The deleted keys with their values, if requested.</param>
public readonly record struct EtcdDeleteResult(EtcdHeader Header, long Deleted, IReadOnlyList<EtcdKeyValue> Previous)
{
    /// <summary>The revision of the delete.</summary>
    public long Revision => Header.Revision;
}
