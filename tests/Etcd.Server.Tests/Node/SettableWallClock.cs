namespace Etcd.Server.Tests.Node;

/// <summary>A machine's clock: somebody may set its wall clock, which does not affect timestamps and timers.</summary>
internal sealed class SettableWallClock(TimeProvider right) : TimeProvider
{
    public TimeSpan Error { get; set; }

    public override long TimestampFrequency => right.TimestampFrequency;

    public override DateTimeOffset GetUtcNow() => right.GetUtcNow() + Error;

    public override long GetTimestamp() => right.GetTimestamp();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        right.CreateTimer(callback, state, dueTime, period);
}
