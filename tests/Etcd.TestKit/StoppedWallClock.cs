namespace Etcd.TestKit;

/// <summary>Timers and timestamps are the system's, but the date moves only when the test says so. So a token never expires by a busy machine.</summary>
public sealed class StoppedWallClock : TimeProvider
{
    private long _seconds = DateTimeOffset.UtcNow.ToUnixTimeSeconds();

    public override DateTimeOffset GetUtcNow() => DateTimeOffset.FromUnixTimeSeconds(Volatile.Read(ref _seconds));

    public void Advance(int seconds) => Interlocked.Add(ref _seconds, seconds);
}
