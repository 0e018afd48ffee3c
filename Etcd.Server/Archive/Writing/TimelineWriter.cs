using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Writing;

/// <summary>Writes one timeline for a leader: the log and a mark every second, and the states that it is given.</summary>
internal sealed class TimelineWriter : IDisposable
{
    private readonly ArchiveParts _parts;
    private readonly LogCopy _copy;
    private readonly MarkWriter _marks;
    private readonly TimelineAudit _audit;

    // The newest complete state; null while there is none from which the end of the log can be restored.
    private StateName? _state;
    private WrittenState? _written;
    private Confirmation? _confirmation;
    private long _bytesAtState;
    private long? _stateAt;
    private long _copiedAt;

    /// <summary>Begins or continues a timeline.</summary>
    /// <param name="parts">The member.</param>
    /// <param name="view">The archive.</param>
    /// <param name="copy">The archiver of the log. This object disposes it.</param>
    /// <param name="lineage">The timeline's lineage.</param>
    /// <param name="existing">The timeline's current contents; null if it is new.</param>
    public TimelineWriter(ArchiveParts parts, ArchiveView view, LogCopy copy, Lineage lineage, Timeline? existing)
    {
        (_parts, _copy, LineageId, _state) = (parts, copy, lineage.Id, existing?.States[^1]);
        _marks = new MarkWriter(parts, copy.Timeline, lineage.Age, existing?.Marks is [.., var mark] ? mark : null);
        _audit = new TimelineAudit(parts, view, copy, lineage.Id, existing?.Pieces ?? []);
        _copiedAt = parts.Clock.GetTimestamp();
    }

    public TimelineName Name => _copy.Timeline;

    public TimelineName LineageId { get; }

    /// <summary>Whether a new timeline must begin.</summary>
    public bool IsOver => _copy.IsOver || _audit.IsBroken;

    public bool IsRestorable => _state is not null;

    public bool IsStateDue
    {
        get
        {
            long bytes = _copy.Bytes - _bytesAtState;
            return _written is null && (_state is not { } state
                || (bytes > 0 && AgeOf(state) >= _parts.Options.StateInterval)
                || (bytes >= _parts.Options.StateAfterBytes && bytes >= _parts.Store.SizeInUseBytes));
        }
    }

    /// <summary>
    /// Starts a linearizable read if a mark is due. The read keeps a deposed leader from claiming that the cluster was idle.
    /// </summary>
    /// <returns>Whether to wait for the read before calling <see cref="CopyLog"/>.</returns>
    public bool AwaitsConfirmation()
    {
        if (_confirmation is null && IsRestorable && _marks.IsDue)
        {
            _confirmation = new Confirmation(_parts.Now, _parts.Clock.GetTimestamp(), _parts.Node.LinearizeAsync(_parts.Stopping).AsTask());
            _confirmation.Applied.MayFailLate();
        }

        return _confirmation is { Applied.IsCompleted: false } asked && _parts.Clock.GetElapsedTime(asked.At) < _parts.Options.Interval / 4;
    }

    /// <summary>
    /// Copies one chunk of the log. Once caught up, it completes the uploaded state, writes a mark and audits the timeline.
    /// </summary>
    /// <returns>Whether there is more to copy.</returns>
    public bool CopyLog()
    {
        _copiedAt = _parts.Clock.GetTimestamp();
        Confirmation? answered = _confirmation is { Applied.IsCompleted: true } ? _confirmation : null;
        if (_copy.RunOnce())
            return true;

        if (_copy.IsOver)
        {
            Close();
            return false;
        }

        bool hasNewState = _written is { Hashes.IsCompleted: true } && CompleteState();
        if (answered is not null)
            _confirmation = null;

        if (_state is not { } state)
            return false;

        _parts.Status.Archived(_copiedAt);
        // After a long catch-up, the mark would make the newest entries' times look wrong.
        if (answered is { Applied.IsCompletedSuccessfully: true }
            && _parts.Clock.GetElapsedTime(answered.At).TotalSeconds < MarkName.SkewSecondsMax / 2)
        {
            _marks.Write(_copy.Last, answered.Second);
            _audit.CheckForeignPieces(answered.At);
        }
        else
        {
            _marks.Write(_copy.Last);
        }

        if ((hasNewState || _audit.IsDue) && !_audit.Run(state))
            _state = null;

        return false;
    }

    /// <summary>Uploads the parts of a state, and keeps archiving the log meanwhile.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="state">The state.</param>
    /// <param name="leads">Whether this member still leads.</param>
    public void WriteState(StateName name, StateExport state, Func<bool> leads)
    {
        long began = _parts.Clock.GetTimestamp();
        (_bytesAtState, _stateAt) = (_copy.Bytes, began);
        StateDescription description = StateCopy.Write(_parts.Target, Name, name, state, _parts.Options.PieceBytes, Meanwhile);
        _written = new WrittenState(
            name, description, began, StateHashes.AskAsync(_parts.Store, _parts.Hashes, state.Revision, state.CompactRevision, _parts.Stopping));

        void Meanwhile()
        {
            _parts.Abandoned.ThrowIfCancellationRequested();
            // A stopping member finishes a state only if nothing can be restored without it.
            if (_parts.Stopping.IsCancellationRequested ? IsRestorable : !leads())
                throw new OperationCanceledException("this member no longer leads");

            KeepUp();
        }
    }

    /// <summary>Copies the log if that is due. Long-running work calls this periodically.</summary>
    public void KeepUp()
    {
        if (_parts.Clock.GetElapsedTime(_copiedAt) < _parts.Options.Interval || AwaitsConfirmation())
            return;

        while (CopyLog())
        {
        }

        // Counted from the end of the pass, or the log would starve the other work on a slow archive.
        _copiedAt = _parts.Clock.GetTimestamp();
    }

    /// <summary>Archives the remaining entries without waiting for other members.</summary>
    public void Close()
    {
        _copy.CatchUp();
        CompleteState();
        if (IsRestorable)
            _marks.Write(_copy.Last);
    }

    /// <inheritdoc/>
    public void Dispose() => _copy.Dispose();

    // Only the age of an inherited state is taken from its name, whose time may be wrong in either direction.
    private TimeSpan AgeOf(StateName state) =>
        _stateAt is { } at ? _parts.Clock.GetElapsedTime(at) : TimeSpan.FromSeconds(Math.Abs(_parts.Now - state.Second));

    private bool CompleteState()
    {
        // A state is complete only once the archived log reaches it. This also excludes a state that was exported after the live
        // restore that ends this timeline.
        if (_written is not { } state || _copy.Last < state.Name.Index || (_copy.IsOver && _copy.Last == state.Name.Index))
            return false;

        StateDescription description = state.Hashes.IsCompletedSuccessfully
            ? state.Description with { Hashes = state.Hashes.GetAwaiter().GetResult() }
            : state.Description;
        _parts.Target.Write(StateDescription.NameOf(Name, state.Name), description.Encode());
        (_state, _written) = (state.Name, null);
        _parts.Bookmark.Save(LineageId);
        _parts.Switched.ReleaseThrough(state.Name.Index);
        ArchiveLog.ArchivedState(
            _parts.Logger, Name.ToString(), state.Name.Index.Value, state.Name.Revision, _parts.Clock.GetElapsedTime(state.Began).ToString());
        return true;
    }

    /// <summary>A full state whose parts are uploaded, but not yet its manifest.</summary>
    private sealed record WrittenState(StateName Name, StateDescription Description, long Began, Task<IReadOnlyDictionary<MemberId, uint>> Hashes);

    /// <summary>A linearizable read, with the wall-clock time and the monotonic timestamp from before it began.</summary>
    private sealed record Confirmation(long Second, long At, Task Applied);
}
