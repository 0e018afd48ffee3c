using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Writing;

/// <summary>Writes one timeline for a leader: the log and a mark every second, and the states that it is given.</summary>
internal sealed class TimelineWriter : IDisposable
{
    private readonly ArchiveDependencies _dependencies;
    private readonly LogArchiver _copy;
    private readonly MarkWriter _marks;
    private readonly TimelineAudit _audit;
    private readonly BranchWatch _watch;

    // The newest complete state; null while there is none from which the end of the log can be restored.
    private FullStateName? _state;
    private WrittenState? _written;
    private Confirmation? _confirmation;
    private long _bytesAtState;
    private long? _stateAt;
    private long _copiedAt;

    /// <summary>Begins or continues a timeline.</summary>
    /// <param name="dependencies">The member.</param>
    /// <param name="view">The archive.</param>
    /// <param name="watch">Watches for other histories, also during a long upload.</param>
    /// <param name="copy">The archiver of the log. This object disposes it.</param>
    /// <param name="lineage">The timeline's lineage.</param>
    /// <param name="existing">The timeline's current contents; null if it is new.</param>
    public TimelineWriter(
        ArchiveDependencies dependencies, ArchiveView view, BranchWatch watch, LogArchiver copy, Lineage lineage, Timeline? existing)
    {
        (_dependencies, _watch, _copy, LineageId, _state) = (dependencies, watch, copy, lineage.Id, existing?.States[^1]);
        _marks = new MarkWriter(dependencies, copy.Timeline, lineage.Age, existing?.Marks is [.., var mark] ? mark : null);
        _audit = new TimelineAudit(dependencies, view, copy, lineage.Id, existing?.Chunks ?? []);
        _copiedAt = dependencies.Clock.GetTimestamp();
    }

    public TimelineName Name => _copy.Timeline;

    public TimelineName LineageId { get; }

    /// <summary>Whether a new timeline must begin.</summary>
    public bool IsOver => _copy.HasEnded || _audit.IsBroken;

    public bool IsRestorable => _state is not null;

    public bool IsStateDue
    {
        get
        {
            long bytes = _copy.Bytes - _bytesAtState;
            return _written is null && (_state is not { } state
                || (bytes > 0 && AgeOf(state) >= _dependencies.Options.StateInterval)
                || (bytes >= _dependencies.Options.StateAfterBytes && bytes >= _dependencies.Store.SizeInUseBytes));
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
            _confirmation = new Confirmation(
                _dependencies.Now, _dependencies.Clock.GetTimestamp(), _dependencies.Node.LinearizeAsync(_dependencies.Stopping).AsTask());
            _confirmation.Applied.MayFailLate();
        }

        return _confirmation is { Applied.IsCompleted: false } asked
            && _dependencies.Clock.GetElapsedTime(asked.At) < _dependencies.Options.Interval / 4;
    }

    /// <summary>
    /// Copies one chunk of the log. Once caught up, it completes the uploaded state, writes a mark and audits the timeline.
    /// </summary>
    /// <returns>Whether there is more to copy.</returns>
    public bool CopyLog()
    {
        _watch.RunOnce(LineageId, Name);
        _copiedAt = _dependencies.Clock.GetTimestamp();
        Confirmation? answered = _confirmation is { Applied.IsCompleted: true } ? _confirmation : null;
        if (_copy.RunOnce())
            return true;

        if (_copy.HasEnded)
        {
            Close();
            return false;
        }

        bool hasNewState = _written is { Hashes.IsCompleted: true } && CompleteState();
        if (answered is not null)
            _confirmation = null;

        if (_state is not { } state)
            return false;

        _dependencies.Status.MarkArchived(_copiedAt);
        // After a long catch-up, the mark would make the newest entries' times look wrong.
        if (answered is { Applied.IsCompletedSuccessfully: true }
            && _dependencies.Clock.GetElapsedTime(answered.At).TotalSeconds < ProgressMarkName.SkewSecondsMax / 2)
        {
            _marks.Write(_copy.Last, answered.Second);
            _audit.CheckForeignChunks(answered.At);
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
    public void WriteState(FullStateName name, StateExport state, Func<bool> leads)
    {
        long began = _dependencies.Clock.GetTimestamp();
        (_bytesAtState, _stateAt) = (_copy.Bytes, began);
        FullStateManifest description = FullStateUploader.Write(_dependencies.Target, Name, name, state, _dependencies.Options.ChunkBytes, Meanwhile);
        _written = new WrittenState(
            name, description, began,
            StateHashes.AskAsync(_dependencies.Store, _dependencies.Hashes, state.Revision, state.CompactRevision, _dependencies.Stopping));

        void Meanwhile()
        {
            _dependencies.Abandoned.ThrowIfCancellationRequested();
            // A stopping member finishes a state only if nothing can be restored without it.
            if (_dependencies.Stopping.IsCancellationRequested ? IsRestorable : !leads())
                throw new OperationCanceledException("this member no longer leads");

            KeepUp();
        }
    }

    /// <summary>Copies the log if that is due. Long-running work calls this periodically.</summary>
    public void KeepUp()
    {
        if (_dependencies.Clock.GetElapsedTime(_copiedAt) < _dependencies.Options.Interval || AwaitsConfirmation())
            return;

        while (CopyLog())
        {
        }

        // Counted from the end of the pass, or the log would starve the other work on a slow archive.
        _copiedAt = _dependencies.Clock.GetTimestamp();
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
    private TimeSpan AgeOf(FullStateName state) =>
        _stateAt is { } at ? _dependencies.Clock.GetElapsedTime(at) : TimeSpan.FromSeconds(Math.Abs(_dependencies.Now - state.Second));

    private bool CompleteState()
    {
        // A timeline that the next leader could not recognize must not count as a history yet.
        if (!_copy.HasRequest)
            return false;

        // A state is complete only once the archived log reaches it. This also excludes a state that was exported after the live
        // restore that ends this timeline.
        if (_written is not { } state || _copy.Last < state.Name.Index || (_copy.HasEnded && _copy.Last == state.Name.Index))
            return false;

        FullStateManifest description = state.Hashes.IsCompletedSuccessfully
            ? state.Description with { Hashes = state.Hashes.GetAwaiter().GetResult() }
            : state.Description;
        _dependencies.Target.Write(FullStateManifest.NameOf(Name, state.Name), description.Encode());
        (_state, _written) = (state.Name, null);
        _dependencies.Bookmark.Save(LineageId);
        _dependencies.PinnedRestores.ReleaseThrough(state.Name.Index);
        ArchiveLogMessages.ArchivedState(
            _dependencies.Logger, Name.ToString(), state.Name.Index.Value,
            state.Name.Revision, _dependencies.Clock.GetElapsedTime(state.Began).ToString());
        return true;
    }

    /// <summary>A full state whose parts are uploaded, but not yet its manifest.</summary>
    private sealed record WrittenState(
        FullStateName Name, FullStateManifest Description, long Began, Task<IReadOnlyDictionary<MemberId, uint>> Hashes);

    /// <summary>A linearizable read, with the wall-clock time and the monotonic timestamp from before it began.</summary>
    private sealed record Confirmation(long Second, long At, Task Applied);
}
