using Etcd.Client;

namespace Etcd.Browser.Stores;

/// <summary>
/// A set of keys, as sorted, disjoint ranges. Adjacent ranges are merged, because a member checks each request against one range.
/// </summary>
public sealed class KeyRanges
{
    private static readonly EtcdKey Infinity = "\0";

    private readonly EtcdRange[] _ranges;

    public KeyRanges(IEnumerable<EtcdRange> ranges)
    {
        var joined = new List<EtcdRange>();
        foreach (EtcdRange range in ranges.Select(Normal).OrderBy(static r => r.Start))
        {
            if (joined is [.., var last] && (last.IsOpen || range.Start <= last.End))
                joined[^1] = EtcdRange.Between(last.Start, Later(last.End, range.End));
            else
                joined.Add(range);
        }

        _ranges = [.. joined];
    }

    /// <summary>Every key.</summary>
    public static KeyRanges All { get; } = new([EtcdRange.All]);

    /// <summary>Whether it is every key.</summary>
    public bool IsAll => _ranges is [{ IsOpen: true } only] && only.Start <= Infinity;

    /// <summary>The ranges in order.</summary>
    public IReadOnlyList<EtcdRange> Ranges => _ranges;

    /// <summary>Whether it has every key with this prefix.</summary>
    public bool Covers(string prefix) => Covers(EtcdRange.Prefix(prefix));

    /// <summary>Whether it has every key of a range.</summary>
    public bool Covers(EtcdRange range) => IsAll || Within(range).Contains(Normal(range));

    /// <summary>The parts of a range that belong to the set, in order.</summary>
    public IEnumerable<EtcdRange> Within(EtcdRange range)
    {
        EtcdRange whole = Normal(range);
        foreach (EtcdRange part in _ranges)
        {
            EtcdKey start = part.Start > whole.Start ? part.Start : whole.Start;
            EtcdKey end = Earlier(part.End, whole.End);
            if (end == Infinity || start < end)
                yield return EtcdRange.Between(start, end);
        }
    }

    /// <summary>The set as a client with a namespace sees it.</summary>
    public KeyRanges InNamespace(EtcdKey prefix) => prefix.IsEmpty ? this : new(
        from range in Within(EtcdRange.Prefix(prefix))
        // The key that equals the prefix has no name in the namespace.
        where range.End != prefix.Append("\0")
        let start = range.Start.Length > prefix.Length ? (EtcdKey)range.Start.Memory[prefix.Length..] : Infinity
        select EtcdRange.Between(start, range.End.StartsWith(prefix) ? (EtcdKey)range.End.Memory[prefix.Length..] : Infinity));

    /// <summary>Converts a single key to a range with an explicit end.</summary>
    private static EtcdRange Normal(EtcdRange range) => range.IsSingle ? EtcdRange.Between(range.Start, range.Start.Append("\0")) : range;

    private static EtcdKey Later(EtcdKey one, EtcdKey other) => one == Infinity || other == Infinity ? Infinity : one > other ? one : other;

    private static EtcdKey Earlier(EtcdKey one, EtcdKey other) => one == Infinity ? other : other == Infinity ? one : one < other ? one : other;
}
