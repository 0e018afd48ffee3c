using Etcd.Server.Primitives;

namespace Etcd.Server.Apply;

/// <summary>
/// Throttles background work to a quarter of the time while entries are being applied, to leave CPU and disk for requests.
/// Otherwise a compaction would occupy a CPU until it is done, and writers would wait behind it. One thread at a time.
/// </summary>
/// <param name="clock">The clock.</param>
internal sealed class BackgroundWorkThrottle(TimeProvider clock)
{
    private const int RestsPerWork = 3;

    // Shorter slices of work would give pauses that are too short for a thread to sleep.
    private static readonly TimeSpan SliceMin = TimeSpan.FromMilliseconds(1);

    // Bounds the pause after work that was only slow because of the disk.
    private static readonly TimeSpan PauseMax = TimeSpan.FromMilliseconds(100);

    private LogIndex _applied;
    private TimeSpan _worked;
    private long _rested;
    private TimeSpan _rest;
    private long _copyBegan;

    /// <summary>How long to pause before the next work; zero if it may start now.</summary>
    public TimeSpan Pause
    {
        get
        {
            if (_rest == TimeSpan.Zero)
                return TimeSpan.Zero;

            TimeSpan left = _rest - clock.GetElapsedTime(_rested);
            if (left > TimeSpan.Zero)
                return left;

            _rest = TimeSpan.Zero;
            return TimeSpan.Zero;
        }
    }

    /// <summary>A start time for <see cref="RecordWork"/>.</summary>
    public long Now => clock.GetTimestamp();

    /// <summary>Records work done since a start time.</summary>
    public void RecordWork(long began, LogIndex applied)
    {
        _worked += clock.GetElapsedTime(began);
        if (_worked < SliceMin)
            return;

        if (applied != _applied)
        {
            _rested = clock.GetTimestamp();
            _rest = _worked * RestsPerWork < PauseMax ? _worked * RestsPerWork : PauseMax;
        }

        _applied = applied;
        _worked = TimeSpan.Zero;
    }

    /// <summary>Another thread starts to copy files.</summary>
    public void BeginCopy() => _copyBegan = clock.GetTimestamp();

    /// <summary>The copy has ended.</summary>
    public void EndCopy(LogIndex applied) => RecordWork(_copyBegan, applied);
}
