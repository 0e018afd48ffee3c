namespace Etcd.Server.Watch;

/// <summary>The end of a watch's range: its key only, an exclusive bound, or unbounded.</summary>
internal readonly struct KeyRangeEnd : IComparable<KeyRangeEnd>
{
    private readonly byte[]? _bound;
    private readonly bool _isUnbounded;

    private KeyRangeEnd(byte[]? bound, bool isUnbounded)
    {
        _bound = bound;
        _isUnbounded = isUnbounded;
    }

    public static KeyRangeEnd SingleKey => default;

    public static KeyRangeEnd Unbounded => new(null, true);

    public bool IsSingleKey => _bound is null && !_isUnbounded;

    /// <summary>Parses range_end: empty means a single key, one zero byte means all keys from the first on.</summary>
    public static KeyRangeEnd FromRequest(ReadOnlySpan<byte> rangeEnd) => rangeEnd switch
    {
        [] => SingleKey,
        [0] => Unbounded,
        _ => new KeyRangeEnd(rangeEnd.ToArray(), false),
    };

    public ReadOnlySpan<byte> ToRequest() => _isUnbounded ? "\0"u8 : _bound;

    /// <summary>Whether the range from <paramref name="key"/> to this end is empty.</summary>
    public bool IsEmptyFrom(ReadOnlySpan<byte> key) => _bound is not null && key.SequenceCompareTo(_bound) >= 0;

    /// <summary>Whether <paramref name="key"/> lies before this end.</summary>
    public bool IsAfter(ReadOnlySpan<byte> key) => _isUnbounded || key.SequenceCompareTo(_bound) < 0;

    /// <summary>Orders range ends; unbounded comes last.</summary>
    public int CompareTo(KeyRangeEnd other) => (_isUnbounded, other._isUnbounded) switch
    {
        (true, true) => 0,
        (true, false) => 1,
        (false, true) => -1,
        _ => _bound.AsSpan().SequenceCompareTo(other._bound),
    };
}
