namespace Etcd.Server.Watch;

/// <summary>Kinds of events that a watch does not want (WatchCreateRequest.FilterType as flags).</summary>
[Flags]
internal enum WatchFilters : byte
{
    None = 0,

    /// <summary>No puts (NOPUT).</summary>
    NoPut = 1,

    /// <summary>No deletes (NODELETE).</summary>
    NoDelete = 2,
}

/// <summary>A client's WatchCreateRequest, field by field and unvalidated; the hub interprets it.</summary>
/// <param name="WatchId">The id that the client wants; zero: the hub picks the next free one.</param>
/// <param name="Key">The key, or the first one of a range; empty means the smallest key.</param>
/// <param name="RangeEnd">Empty: a single key. One zero byte: all keys from <paramref name="Key"/> on. Else: the end, exclusive.</param>
/// <param name="StartRevision">The first revision wanted; zero: from now on.</param>
/// <param name="Filters">Event types to leave out.</param>
/// <param name="WithPreviousKeyValue">Events include the previous key-value.</param>
/// <param name="ProgressNotify">Send periodic progress notifications while the watch is idle.</param>
/// <param name="Fragment">A response that exceeds the request size limit may be split.</param>
internal readonly record struct WatchCreate(
    long WatchId,
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> RangeEnd,
    long StartRevision,
    WatchFilters Filters,
    bool WithPreviousKeyValue,
    bool ProgressNotify,
    bool Fragment)
{
    public int KeyBytes => Key.Length + RangeEnd.Length;
}
