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
    private readonly ArchiveParts _parts;
    private readonly ArchiveView _view;
    private readonly ArchiveFollower _follower;
    private readonly RetentionSweep _sweep;
    private readonly TaskCompletionSource _checked = TaskSource.New();
    private ArchiveCheck? _check;
    private Term _term;
    private ArchiveLeader? _leader;
    private Trouble? _trouble;

    public ArchiveWriter(ArchiveParts parts)
    {
        _parts = parts;
        _view = new ArchiveView(parts);
        _follower = new ArchiveFollower(parts, _view);
        _check = new ArchiveCheck(parts, _view);
        _sweep = new RetentionSweep(parts);
    }

    public ArchiveStatus Status => _parts.Status;

    /// <summary>Completes when the <see cref="ArchiveCheck"/> has passed, or has found the archive unreadable.</summary>
    public Task Checked => _checked.Task;

    /// <inheritdoc cref="ArchiveCheck.IsWatching"/>
    public bool IsWatching => _check?.IsWatching == true;

    /// <inheritdoc cref="ArchiveDeletes.IsFailing"/>
    public bool IsDeleteFailing => _parts.Deletes.IsFailing;

    /// <inheritdoc cref="ArchiveBookmark.Lineage"/>
    public TimelineName? Lineage => _parts.Bookmark.Lineage;

    /// <summary>Does the next step of work.</summary>
    /// <returns>When to call again: zero if there is more to do.</returns>
    public TimeSpan RunOnce()
    {
        lock (_gate)
        {
            // Read the term before the stop flag: a leader that has transferred leadership in order to stop must still finish its
            // timeline.
            Term term = _parts.Node.LeadsIn;
            if (_parts.Stopping.IsCancellationRequested)
                return _parts.Options.Interval;

            if (term != _term)
            {
                Rest();
                (_term, _trouble) = (term, null);
                Status.Reset(leads: term != default);
                _parts.Deletes.Reset();
            }

            _parts.Switched.ReleaseExpired();
            return _trouble is { } trouble && _parts.Clock.GetElapsedTime(trouble.LastAt) < trouble.Pause ? _parts.Options.Interval : TryStep();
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
                _parts.Abandoned.ThrowIfCancellationRequested();
                // This member's history was rejected. The archive belongs to the history that has continued.
                if (_parts.Node.Failed.Exception?.GetBaseException() is WrongHistoryException)
                    return null;

                bool hasLed = _term != default || !_parts.Others().Any();
                (_leader ??= new ArchiveLeader(_parts, _view, _sweep, _term)).Finish(hasLed ? export : null);
                return null;
            }
            catch (Exception e)
            {
                return e.Message;
            }
            finally
            {
                Rest();
                _parts.Switched.ReleaseAll();
                _parts.Target.Dispose();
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
            _checked.TrySetResult();
            Rest();
            if (_parts.Node.LeadsIn == _term && !_parts.Stopping.IsCancellationRequested)
                NoteTrouble(e);

            return _parts.Options.Interval;
        }
    }

    private TimeSpan Step()
    {
        if (_check?.TryPass() == false)
            return _parts.Options.Interval / 20;

        _checked.TrySetResult();
        _check = null;
        if (_term == default)
        {
            if (_follower.RunOnce())
                EndTrouble();

            // Poll often during an election, to notice quickly if this member becomes the leader.
            MemberId leader = _parts.Node.Leader;
            return leader.IsNone || leader == _parts.Owner.Member ? _parts.Options.Interval / 20 : _parts.Options.Interval;
        }

        _leader ??= new ArchiveLeader(_parts, _view, _sweep, _term);
        TimeSpan next = _leader.RunOnce();
        if (_leader.IsUpToDate)
            EndTrouble();

        return next;
    }

    private void Rest()
    {
        _leader?.Dispose();
        _leader = null;
        _sweep.Interrupt();
    }

    private void NoteTrouble(Exception error)
    {
        if (_trouble?.Kind != error.GetType())
            ArchiveLog.Troubled(_parts.Logger, error.Message);

        long now = _parts.Clock.GetTimestamp();
        TimeSpan pause = _trouble?.Pause * 2 ?? _parts.Options.RetryPause;
        _trouble = new Trouble(_trouble?.Since ?? now, now, pause < _parts.Options.RetryPauseMax ? pause : _parts.Options.RetryPauseMax, error.GetType());
    }

    private void EndTrouble()
    {
        if (_trouble is not null)
            ArchiveLog.Recovered(_parts.Logger, _parts.Clock.GetElapsedTime(_trouble.Since).ToString());

        _trouble = null;
    }

    /// <summary>A streak of consecutive errors, with its backoff. Each new kind of error is logged once.</summary>
    private sealed record Trouble(long Since, long LastAt, TimeSpan Pause, Type Kind);
}
