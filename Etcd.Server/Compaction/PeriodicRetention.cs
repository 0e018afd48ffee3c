using Etcd.Server.Primitives;

namespace Etcd.Server.Compaction;

/// <summary>
/// Keeps the history of a period (--auto-compaction-mode=periodic), as in etcd. The current revision is recorded ten times per period, or per hour if
/// the period is longer. The first compaction comes after a whole period, later ones once per period or hour. Each compacts up to the oldest recorded
/// revision: one period old, or one recording interval more.
/// <para>Example, two hours: a recording every 6 minutes, 21 of them kept; the first compaction after 2 hours, up to the initial revision; then one
/// every hour, up to the revision of 2 hours and 6 minutes before.</para>
/// </summary>
internal sealed class PeriodicRetention : ICompactionRetention
{
    private const int NotesPerPeriod = 10;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromHours(1);

    private readonly TimeProvider _clock;
    private readonly TimeSpan _period;
    private readonly int _notesMax;
    private readonly Queue<long> _notes = new();
    private TimeSpan _interval;
    private long _notedAt;
    private long _succeededAt;
    private long _compacted;
    private State _state = State.Fresh;

    /// <summary>The schedule starts at the first call of <see cref="Next"/>.</summary>
    /// <param name="period">How much history to keep; at least a microsecond.</param>
    /// <param name="clock">The clock.</param>
    public PeriodicRetention(TimeSpan period, TimeProvider clock)
    {
        _clock = clock;
        _period = period;
        _interval = period;
        RetryInterval = CompactInterval / NotesPerPeriod;
        Invariant.Check(RetryInterval > TimeSpan.Zero, "a period can be divided");
        _notesMax = (int)(period / RetryInterval) + 1;
    }

    private enum State
    {
        Fresh,
        Noting,
        Waiting,
        Compacting,
    }

    /// <inheritdoc/>
    public TimeSpan RetryInterval { get; }

    private TimeSpan CompactInterval => _period < IntervalMax ? _period : IntervalMax;

    /// <inheritdoc/>
    public long? Next(long revision, bool isPaused)
    {
        long now = _clock.GetTimestamp();
        switch (_state)
        {
            case State.Fresh:
                _succeededAt = now;
                Note(revision, now);
                return null;
            case State.Noting:
                Note(revision, now);
                return null;
            case State.Compacting:
                return null;
            default:
                return Decide(revision, isPaused, now);
        }
    }

    /// <inheritdoc/>
    public void Done(long revision, bool succeeded)
    {
        if (succeeded)
        {
            _compacted = revision;
            _succeededAt = _clock.GetTimestamp();
        }

        _state = State.Noting;
    }

    private long? Decide(long revision, bool isPaused, long now)
    {
        if (_clock.GetElapsedTime(_notedAt, now) < RetryInterval)
            return null;

        long oldest = _notes.Peek();
        if (isPaused || _clock.GetElapsedTime(_succeededAt, now) < _interval || oldest == _compacted)
        {
            Note(revision, now);
            return null;
        }

        // Only the first compaction waits for a whole period.
        _interval = CompactInterval;
        _state = State.Compacting;
        return oldest;
    }

    private void Note(long revision, long now)
    {
        _notes.Enqueue(revision);
        if (_notes.Count > _notesMax)
            _notes.Dequeue();

        _notedAt = now;
        _state = State.Waiting;
    }
}
