using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Members;

/// <summary>A machine's clock as one process sees it: its timers run in that process, and end with it.</summary>
internal sealed class ProcessClock(IProcess life, SimClock clock) : TimeProvider
{
    public override long TimestampFrequency => clock.TimestampFrequency;

    public override TimeZoneInfo LocalTimeZone => clock.LocalTimeZone;

    public override long GetTimestamp() => clock.GetTimestamp();

    public override DateTimeOffset GetUtcNow() => clock.GetUtcNow();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        clock.CreateTimer(_ => life.Do(() => callback(state)), null, dueTime, period);
}
