namespace Etcd.Server.Storage.Index;

/// <summary>A half-open range of keys, with etcd's two special range ends resolved.</summary>
internal readonly ref struct KeyRange
{
    /// <summary>Interprets a request's range_end: a single zero byte means no end.</summary>
    /// <param name="start">The first key.</param>
    /// <param name="rangeEnd">The request's range_end. Must not be empty, which would mean a single key.</param>
    public KeyRange(ReadOnlySpan<byte> start, ReadOnlySpan<byte> rangeEnd)
    {
        Start = start;
        HasEnd = !(rangeEnd.Length == 1 && rangeEnd[0] == 0);
        End = HasEnd ? rangeEnd : default;
    }

    /// <summary>The first key of the range.</summary>
    public ReadOnlySpan<byte> Start { get; }

    /// <summary>The first key after the range.</summary>
    public ReadOnlySpan<byte> End { get; }

    /// <summary>Whether the range has an upper bound.</summary>
    public bool HasEnd { get; }

    /// <summary>Whether a key at or above <see cref="Start"/> is in the range.</summary>
    public bool EndsAfter(ReadOnlySpan<byte> key) => !HasEnd || key.SequenceCompareTo(End) < 0;
}
