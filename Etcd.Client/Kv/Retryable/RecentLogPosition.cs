using Etcd.Protocol.Oncepb;

namespace Etcd.Client;

/// <summary>
/// The log position that the client received last. It is not necessarily the highest, because an offline restore moves
/// positions backward. Safe for concurrent use.
/// </summary>
internal sealed class RecentLogPosition(TimeProvider time)
{
    // Members remember a limited number of writes, so a position's age shortens the time for retries.
    public static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(2);

    private volatile Received? _last;

    /// <summary>Whether any endpoint has ever supported retryable writes.</summary>
    public bool WasEverSet => _last is not null;

    /// <summary>The position; null if it is too old for a new write.</summary>
    public LogPosition? Value => _last is { } last && time.GetElapsedTime(last.At) < AgeMax ? last.Position : null;

    /// <summary>How long ago the position was received. Valid once there is one.</summary>
    public TimeSpan Age => time.GetElapsedTime(_last!.At);

    public void Set(LogPosition? position)
    {
        if (position is not null)
            _last = new Received(position, time.GetTimestamp());
    }

    private sealed record Received(LogPosition Position, long At);
}
