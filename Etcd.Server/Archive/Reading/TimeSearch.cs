using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Times;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Replays a timeline to find the last log entry before a given second. It follows the rules of <see cref="RevisionTimes"/>, so
/// that a restore and a rollback to the same time give the same keys. The log must be applied because only the store knows
/// which requests changed keys.
/// </summary>
/// <param name="replay">A state from before the second, with the log after it.</param>
/// <param name="start">The name of that state.</param>
/// <param name="second">The second.</param>
/// <param name="horizon">The latest plausible time. Later times came from a wrong clock.</param>
internal sealed class TimeSearch(TimelineReplay replay, FullStateName start, long second, long horizon) : IDisposable
{
    private const long MarginSeconds = ProgressMarkName.SkewSecondsMax;

    private StateExport? _kept;

    // The latest timestamp before the target second. The next field is the last entry up to Last that has a timestamp.
    private long _clock = start.Second;
    private LogIndex _lastTimed;

    // Among the entries after Last: the first with a credible time that is not before the second, and the first that changes keys.
    private (LogIndex Index, long Second)? _later;
    private LogIndex? _nextWrite;
    private bool _isContradicted;

    /// <summary>The last entry that is known to precede the second.</summary>
    public LogIndex Last { get; private set; } = start.Index;

    /// <summary>The revision after <see cref="Last"/>.</summary>
    public long Revision { get; private set; } = start.Revision;

    /// <summary>Whether the log has a write after <see cref="Last"/>.</summary>
    public bool HasNextWrite => _nextWrite is not null;

    /// <summary>Applies the log until <see cref="Last"/> is final.</summary>
    public void Run()
    {
        while (replay.Next is { } entry)
        {
            long time = entry.Second();
            if (IsCredible(time) && time > _later?.Second + MarginSeconds)
                return;

            bool isBefore = IsCredible(time) && time < second;
            if (time != 0 && !isBefore)
                _kept ??= replay.Capture();

            bool isNext = Last == replay.Index;
            long before = replay.Store.WorkingRevision;
            replay.Step();
            long revision = replay.Store.WorkingRevision;
            // Timestamps never decrease from one write to the next, unless the store decides that a clock was ahead.
            bool followsLaterWrite = _later is not null && _nextWrite is not null;
            if (isBefore ? !followsLaterWrite || replay.Store.Times.Find(second, revision, compactRevision: 0).Revision == revision
                : time == 0 && isNext && revision == before)
            {
                (Last, Revision, _clock) = (entry.Index, revision, Math.Max(_clock, time));
                _lastTimed = isBefore ? entry.Index : _lastTimed;
                (_later, _nextWrite, _isContradicted) = (null, null, false);
                continue;
            }

            NoteExcluded(entry.Index, time);
            if (revision != before)
                _nextWrite ??= entry.Index;
        }

        if (replay.RestoredAt is { } restoredAt)
            NoteExcluded(replay.Index.Next, restoredAt);
    }

    /// <summary>Whether the archive proves that nothing was written between <see cref="Last"/> and the second.</summary>
    /// <param name="timeline">The timeline.</param>
    public bool IsProven(Timeline timeline)
    {
        LogIndex next = _nextWrite ?? replay.Index.Next;
        if (_later?.Index <= next && !_isContradicted)
            return true;

        // A mark that is much later than the live restore that follows it came from a wrong clock.
        return !(replay.RestoredAt is { } restoredAt && IsCredible(restoredAt) && restoredAt < second - MarginSeconds)
            && (timeline.Marks.Any(m => m.Index < next && Covers(m.Second))
                || (timeline.IsUnmarked && replay.Corruption is null && timeline.Chunks.Any(p => p.Last < next && Covers(p.Second))));

        bool Covers(long time) => time >= second && time <= horizon;
    }

    /// <summary>Whether the leader's marks and the entries' own times clearly disagree about which side of the second an entry is on.</summary>
    /// <param name="timeline">The timeline.</param>
    public bool IsDisputed(Timeline timeline)
    {
        ProgressMarkName[] marks = [.. timeline.Marks.Where(m => IsCredible(m.Second))];
        long notBefore = marks.LastOrDefault(m => m.Index < _lastTimed).Second;
        if (notBefore >= second && notBefore > _clock + MarginSeconds)
            return true;

        return _later is var (index, time) && (HasNextWrite || replay.RestoredAt is not null)
            && marks.FirstOrDefault(m => m.Index >= index).Second is > 0 and var notAfter && notAfter < Math.Min(second, time - MarginSeconds);
    }

    /// <summary>
    /// Returns the state at <see cref="Last"/>, which the caller then owns; null if the log must be replayed again to get it.
    /// </summary>
    public StateExport? TakeState()
    {
        if (_kept?.Index != Last)
            return replay.Index == Last ? replay.Capture() : null;

        (StateExport kept, _kept) = (_kept, null);
        return kept;
    }

    /// <inheritdoc/>
    public void Dispose() => _kept?.Dispose();

    private bool IsCredible(long time) => time != 0 && time >= _clock - MarginSeconds && time <= horizon;

    private void NoteExcluded(LogIndex index, long time)
    {
        if (!IsCredible(time))
            return;

        _isContradicted |= time < _later?.Second - MarginSeconds;
        if (time >= second)
            _later ??= (index, time);
    }
}
