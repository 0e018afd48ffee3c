namespace Etcd.Server.Api.Validation;

/// <summary>
/// A set of keys as half-open spans, sorted and without overlaps, so that lookups stay cheap however many spans a request has.
/// A span whose end is not above its start is empty; as in etcd, that includes the range end of one zero byte, which elsewhere
/// means "all keys from here on".
/// </summary>
internal sealed class KeySpans
{
    // Spans that overlap compare as equal, so a lookup finds one that contains a key.
    private static readonly Comparer<Span> ByPlace = Comparer<Span>.Create(static (a, b) => a.EndsBefore(b) ? -1 : b.EndsBefore(a) ? 1 : 0);

    private SortedSet<Span>? _spans;

    /// <summary>Adds a range or, without a range end, a single key.</summary>
    public void Add(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> rangeEnd)
    {
        ReadOnlyMemory<byte> end = rangeEnd.IsEmpty ? (byte[])[.. key.Span, 0] : rangeEnd;
        if (key.Span.SequenceCompareTo(end.Span) < 0)
            Add(new Span(key, end));
    }

    /// <summary>Adds all spans of another set.</summary>
    public void AddAll(KeySpans other)
    {
        if (other._spans is null)
            return;

        foreach (Span span in other._spans)
            Add(span);
    }

    /// <summary>Whether one of the spans contains a key.</summary>
    public bool Contains(ReadOnlyMemory<byte> key) => _spans?.Contains(new Span(key, (byte[])[.. key.Span, 0])) ?? false;

    private void Add(Span added)
    {
        _spans ??= new SortedSet<Span>(ByPlace);
        while (_spans.TryGetValue(added, out Span other))
        {
            _spans.Remove(other);
            added = new Span(
                other.Start.Span.SequenceCompareTo(added.Start.Span) < 0 ? other.Start : added.Start,
                other.End.Span.SequenceCompareTo(added.End.Span) > 0 ? other.End : added.End);
        }

        _spans.Add(added);
    }

    private readonly record struct Span(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)
    {
        public bool EndsBefore(Span other) => End.Span.SequenceCompareTo(other.Start.Span) <= 0;
    }
}
