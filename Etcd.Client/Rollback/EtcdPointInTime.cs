using Etcd.Protocol.Historypb;

namespace Etcd.Client;

/// <summary>
/// A point in a store's history: a revision, a time, or a duration before now. Revisions work with every server. Times work
/// only with servers that record them, which etcd does not. Times are rounded down to whole seconds, so writes during that
/// second count as later.
/// </summary>
/// <example>
/// <code>
/// EtcdPointInTime[] same =
/// [
///     EtcdPointInTime.AtRevision(1042),
///     EtcdPointInTime.At(new DateTimeOffset(2026, 5, 1, 14, 0, 0, TimeSpan.Zero)),
///     EtcdPointInTime.Ago(TimeSpan.FromMinutes(10)),
/// ];
/// </code>
/// </example>
public readonly record struct EtcdPointInTime
{
    private readonly long _revision;
    private readonly long _time;
    private readonly TimeSpan _ago;

    private EtcdPointInTime(long revision, long time, TimeSpan ago)
    {
        _revision = revision;
        _time = time;
        _ago = ago;
    }

    /// <summary>The state right after this revision was written.</summary>
    public static EtcdPointInTime AtRevision(long revision)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(revision, 1);
        return new(revision, 0, default);
    }

    /// <summary>The state at this time, by the clocks of the members.</summary>
    public static EtcdPointInTime At(DateTimeOffset time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(time, DateTimeOffset.UnixEpoch);
        return new(0, Math.Max(1, time.ToUnixTimeSeconds()), default);
    }

    /// <summary>The state this long ago, by the clock of the member that handles the request.</summary>
    public static EtcdPointInTime Ago(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        return new(0, 0, time);
    }

    /// <summary>The revision; null if this is a time.</summary>
    public long? Revision => _revision == 0 ? null : _revision;

    /// <summary>Formats the point for display.</summary>
    public override string ToString() => _revision != 0 ? $"revision {_revision}"
        : _time != 0 ? DateTimeOffset.FromUnixTimeSeconds(_time).ToString("u", null)
        : $"{_ago} ago";

    internal RevisionAtRequest ToRequest() => new() { Time = _time, Ago = (long)Math.Ceiling(_ago.TotalSeconds) };
}
