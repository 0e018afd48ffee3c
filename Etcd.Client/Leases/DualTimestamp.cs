namespace Etcd.Client;

/// <summary>
/// A moment by both of the machine's clocks. The monotonic clock stops while the machine sleeps (on Linux and macOS), but a lease does not; the wall
/// clock continues, or jumps when the machine wakes.
/// </summary>
/// <param name="Timestamp">The monotonic clock.</param>
/// <param name="Utc">The wall clock.</param>
internal readonly record struct DualTimestamp(long Timestamp, DateTimeOffset Utc)
{
    public static DualTimestamp Now(TimeProvider time) => new(time.GetTimestamp(), time.GetUtcNow());
}
