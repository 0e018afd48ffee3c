using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Keeps the archive up to date on one member: it runs the leader's or the follower's work, and retries after errors. A
/// dedicated thread calls <see cref="RunOnce"/>, because archive I/O blocks. It reads only the member's files and published
/// state, so requests never wait for it.
/// </summary>
internal sealed class ArchiveWriter
{
    // Finish runs on another thread, so that a shutdown need not wait for a thread that is blocked on a dead mount.
    private readonly Lock _gate = new();
    private readonly ArchiveDependencies _dependencies;
    private readonly ArchiveView _view;
    private readonly ArchiveFollower _follower;
    private readonly RetentionSweep _sweep;
    private volatile ArchiveFinding? _finding;
    private ArchiveStartupCheck? _check;
    private Term _term;
    private ArchiveLeader? _leader;
    private FailureStreak? _failureStreak;

    public ArchiveWriter(ArchiveDependencies dependencies)
    {
        _dependencies = dependencies;
        _view = new ArchiveView(dependencies);
        _follower = new ArchiveFollower(dependencies, _view);
        _sweep = new RetentionSweep(dependencies);
    }

    public ArchiveStatus Status => _dependencies.Status;

    /// <summary>The result of the <see cref="ArchiveStartupCheck"/>; null until this member has made it as the leader.</summary>
    public ArchiveFinding? Finding => _finding;

    /// <inheritdoc cref="ArchiveDeleter.IsFailing"/>
    public bool IsDeleteFailing => _dependencies.Deletes.IsFailing;

    /// <inheritdoc cref="ArchiveBookmark.Lineage"/>
    public TimelineName? Lineage => _dependencies.Bookmark.Lineage;

    /// <inheritdoc cref="ArchiveBookmark.Inherit"/>
    public void InheritLineage(string markedLineage) => _dependencies.Bookmark.Inherit(markedLineage);

    /// <summary>Does the next step of work.</summary>
    /// <returns>When to call again: zero if there is more to do.</returns>
    public TimeSpan RunOnce()
    {
        lock (_gate)
        {
            // Read the term before the stop flag: a leader that has transferred leadership in order to stop must still finish its
            // timeline.
            Term term = _dependencies.Node.LeadsIn;
            if (_dependencies.Stopping.IsCancellationRequested)
                return _dependencies.Options.Interval;

            if (term != _term)
            {
                StopLeaderWork();
                (_term, _failureStreak, _check) = (term, null, null);
                Status.Reset(leads: term != default);
                _dependencies.Deletes.Reset();
            }

            _dependencies.PinnedRestores.ReleaseExpired();
            bool isPaused = _failureStreak is { } streak && _dependencies.Clock.GetElapsedTime(streak.LastAt) < streak.Pause;
            return isPaused ? _dependencies.Options.Interval : TryStep();
        }
    }

    /// <summary>
    /// Archives the remaining entries after the node has stopped, and closes the archive. Followers do so too: when all members
    /// stop together, any of them may have acknowledged the last write.
    /// </summary>
    /// <param name="export">Exports the state; null if the member has failed.</param>
    /// <returns>The error message; null on success.</returns>
    public string? Finish(Func<StateExport>? export)
    {
        lock (_gate)
        {
            try
            {
                _dependencies.Abandoned.ThrowIfCancellationRequested();
                // The archive may belong to a history that has continued without this member.
                if (_dependencies.IsCheckPending() || _dependencies.Node.Failed.Exception?.GetBaseException() is WrongHistoryException)
                    return null;

                bool hasLed = _term != default || !_dependencies.Others().Any();
                (_leader ??= new ArchiveLeader(_dependencies, _view, _sweep, _term)).Finish(hasLed ? export : null);
                return null;
            }
            catch (Exception e)
            {
                return e.Message;
            }
            finally
            {
                StopLeaderWork();
                _dependencies.PinnedRestores.ReleaseAll();
                _dependencies.Target.Dispose();
            }
        }
    }

    private TimeSpan TryStep()
    {
        try
        {
            return Step();
        }
        catch (Exception e)
        {
            // Whatever the error, the member keeps serving without its archive.
            _finding ??= ArchiveFinding.None;
            StopLeaderWork();
            if (_dependencies.Node.LeadsIn == _term && !_dependencies.Stopping.IsCancellationRequested)
                RecordFailure(e);

            return _dependencies.Options.Interval;
        }
    }

    private TimeSpan Step()
    {
        if (_dependencies.IsCheckPending())
        {
            _finding ??= _term == default ? null : (_check ??= new(_dependencies, _view)).Run();
            return _dependencies.Options.Interval / 20;
        }

        if (_term == default)
        {
            if (_follower.RunOnce())
                ClearFailures();

            // Poll often during an election, to notice quickly if this member becomes the leader.
            MemberId leader = _dependencies.Node.Leader;
            return leader.IsNone || leader == _dependencies.Owner.Member ? _dependencies.Options.Interval / 20 : _dependencies.Options.Interval;
        }

        _leader ??= new ArchiveLeader(_dependencies, _view, _sweep, _term);
        TimeSpan next = _leader.RunOnce();
        if (_leader.IsUpToDate)
            ClearFailures();

        return next;
    }

    private void StopLeaderWork()
    {
        _leader?.Dispose();
        _leader = null;
        _sweep.Interrupt();
    }

    private void RecordFailure(Exception error)
    {
        if (_failureStreak?.Kind != error.GetType())
            ArchiveLogMessages.Troubled(_dependencies.Logger, error.Message);

        long now = _dependencies.Clock.GetTimestamp();
        TimeSpan pause = _failureStreak?.Pause * 2 ?? _dependencies.Options.RetryPause;
        TimeSpan pauseMax = _dependencies.Options.RetryPauseMax;
        _failureStreak = new FailureStreak(_failureStreak?.Since ?? now, now, pause < pauseMax ? pause : pauseMax, error.GetType());
    }

    private void ClearFailures()
    {
        if (_failureStreak is not null)
            ArchiveLogMessages.Recovered(_dependencies.Logger, _dependencies.Clock.GetElapsedTime(_failureStreak.Since).ToString());

        _failureStreak = null;
    }

    /// <summary>A streak of consecutive errors, with its backoff. Each new kind of error is logged once.</summary>
    private sealed record FailureStreak(long Since, long LastAt, TimeSpan Pause, Type Kind);
}
