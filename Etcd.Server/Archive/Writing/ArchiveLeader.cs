using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// The leader's archive work: it continues the cluster's timeline or begins a new one, and exports full states for it. An
/// instance lasts for one term, or until the first error.
/// </summary>
internal sealed class ArchiveLeader(ArchiveDependencies dependencies, ArchiveView view, RetentionSweep sweep, Term term) : IDisposable
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    private readonly BranchWatch _watch = new(dependencies, view);
    private IReadOnlyList<Lineage> _listed = [];
    private Task? _confirmed;
    private Lineage? _lineage;
    private bool _isFork;
    private Task<StateExport>? _export;
    private TimelineWriter? _timeline;

    // A timeline that cannot be continued: the member's log has its end, but a received snapshot has replaced the entries
    // after it.
    private TimelineName? _deadEnd;

    /// <summary>Whether the last step left a restorable timeline with the whole log.</summary>
    public bool IsUpToDate { get; private set; }

    /// <summary>Does the next step of work.</summary>
    /// <returns>When to call again: zero if there is more to do.</returns>
    public TimeSpan RunOnce()
    {
        IsUpToDate = false;
        try
        {
            return _timeline is { } timeline ? Continue(timeline) : Open();
        }
        catch (WalException e) when (LogComparison.IsPurged(e))
        {
            ArchiveLogMessages.Gap(dependencies.Logger, e.Message);
            _deadEnd = _timeline is { IsRestorable: true } ? _timeline.Name : _deadEnd;
            Dispose();
            return dependencies.Options.Interval;
        }
    }

    /// <summary>Archives the remaining entries, after the node has stopped.</summary>
    /// <param name="export">Exports the state; null if this member must not begin a timeline.</param>
    public void Finish(Func<StateExport>? export)
    {
        // Each iteration except the last ends at a live restore, and the next one begins a timeline after it.
        while (_timeline is not null || OpenAtStop(export))
        {
            _timeline!.Close();
            if (_timeline is { IsOver: false, IsRestorable: true })
                return;

            bool isOver = _timeline.IsOver;
            Dispose();
            if (!isOver)
                throw new IOException("the archive needs a full copy");
        }
    }

    /// <summary>Drops the current timeline and abandons all work in progress.</summary>
    public void Dispose()
    {
        _timeline?.Dispose();
        if (_export is { } export)
            _ = DisposeAsync(export);

        (_timeline, _export, _confirmed) = (null, null, null);
    }

    private static async Task DisposeAsync(Task<StateExport> export)
    {
        try
        {
            (await export).Dispose();
        }
        catch (EtcdErrorException)
        {
            // The member has stopped, and there is nothing to dispose of.
        }
    }

    private TimeSpan Open()
    {
        if (_export is { IsCompleted: true })
        {
            using StateExport state = TakeExport();
            Begin(NameOf(state), state);
            return TimeSpan.Zero;
        }

        if (_confirmed is null)
        {
            _listed = view.Lineages(createsRoot: true);
            // The listed entries were committed before this read. Once it completes, this member has applied them, if they belong to
            // this cluster's log.
            _confirmed = dependencies.Node.LinearizeAsync(dependencies.Stopping).AsTask();
        }

        if (!_confirmed.IsCompleted || _export is not null)
            return Poll;

        _confirmed.GetAwaiter().GetResult();
        var own = OwnLineage.Find(dependencies, _listed);
        bool continues = TryContinue(own);
        sweep.DeleteOwnAttempts(_listed, own, () => _timeline?.KeepUp());
        if (!continues && !TryBeginAtRestore())
            _export = dependencies.Export();

        return TimeSpan.Zero;
    }

    private bool OpenAtStop(Func<StateExport>? export)
    {
        _listed = view.Lineages(createsRoot: export is not null);
        var own = OwnLineage.Find(dependencies, _listed);
        bool hasDiverged = own is { HasDiverged: true } && !dependencies.Bookmark.IsOverruled;
        // Without a confirmation, a longer log in the archive may be that of a newer leader.
        if (hasDiverged || (export is null && own?.CanContinue(dependencies.Target, out _) != true))
            return false;

        if (!TryContinue(own) && export is not null && !TryBeginAtRestore())
        {
            using StateExport state = export();
            Begin(NameOf(state), state);
        }

        return _timeline is not null;
    }

    /// <summary>Continues the member's timeline, or else chooses the lineage of a new one.</summary>
    private bool TryContinue(OwnLineage? own)
    {
        _isFork = own is { HasDiverged: true } && !dependencies.Bookmark.IsOverruled;
        if (own is null)
        {
            // A copy with an archive of its own must not use the original's lineage, because the two archives may be merged later.
            TimelineName? id = dependencies.Bookmark.Lineage;
            _lineage = id is not null && dependencies.Bookmark.IsOverruled ? new Lineage(id.Value, []) : null;
            dependencies.Status.MarkLost();
            if (id is null || _lineage is not null)
                return false;

            if (dependencies.Bookmark.PreviousLocation is { } previous)
                ArchiveLogMessages.Moved(dependencies.Logger, dependencies.Location.Name, previous);
            else
                ArchiveLogMessages.Lost(dependencies.Logger, $"{dependencies.Location.Name} has no timeline of this cluster");

            return false;
        }

        _lineage = own.HasDiverged ? null : own.Lineage;
        if (!own.HasDiverged)
        {
            dependencies.Bookmark.Save(own.Lineage.Id);
            dependencies.PinnedRestores.ReleaseThrough(own.NewestState);
        }

        if (own.Last.Name == _deadEnd)
            return false;

        if (!own.CanContinue(dependencies.Target, out string? obstacle))
        {
            if (obstacle is not null)
                ArchiveLogMessages.Gap(dependencies.Logger, obstacle);

            return false;
        }

        var copy = new LogArchiver(dependencies, own.Last);
        _timeline = new TimelineWriter(dependencies, view, _watch, copy, own.Lineage, own.Last);
        ArchiveLogMessages.Continued(dependencies.Logger, own.Last.Name.ToString(), copy.Last.Next.Value);
        return true;
    }

    private bool TryBeginAtRestore()
    {
        if (dependencies.PinnedRestores.Oldest is not { State: var state } restore || state.Index > dependencies.Node.Applied)
            return false;

        try
        {
            // Earlier seconds belong to the previous timeline, regardless of the timestamp in the restore's entry.
            long marked = _lineage?.Marks.LastOrDefault(static m => m.Second != 0).Second ?? 0;
            Begin(NameOf(state) with { Second = Math.Max(restore.Second, marked) }, state);
            return true;
        }
        catch (WalException e) when (LogComparison.IsPurged(e))
        {
            dependencies.PinnedRestores.ReleaseThrough(state.Index);
            throw;
        }
    }

    private void Begin(FullStateName first, StateExport state)
    {
        var name = TimelineName.Now(dependencies.Clock, dependencies.Owner.ClusterId, dependencies.Owner.Member);
        while (dependencies.Target.List(name + "/").Count > 0)
            name = name with { Began = name.Began.AddMilliseconds(1) };

        Lineage lineage = _lineage ?? new Lineage(name, []);
        _timeline = new TimelineWriter(dependencies, view, _watch, new LogArchiver(dependencies, name, first), lineage, existing: null);
        sweep.NoteAttempt(name);
        Tag(name, TagNames.Lineage(lineage.Id));
        if (lineage.WasRestorable)
            Tag(name, TagNames.Predecessor(lineage.Current.Name));

        // A cluster that has diverged by itself records nothing as seen, so its alert lasts until an operator chooses.
        IEnumerable<string> records = _isFork ? [Branches.Marker] : lineage.Tags.Where(Branches.IsInherited).Union(dependencies.Bookmark.Records);
        foreach (string tag in records)
            Tag(name, tag);

        Timeline.Begin(dependencies.Target, name);
        // Copy the log before writing the state, to fail early if the log has been purged.
        _timeline.CopyLog();
        ArchiveLogMessages.Began(dependencies.Logger, name.ToString(), first.Index.Value, first.Revision);
        _timeline.WriteState(first, state, Leads);
    }

    private TimeSpan Continue(TimelineWriter timeline)
    {
        if (timeline.AwaitsConfirmation())
            return Poll;

        if (timeline.CopyLog())
            return TimeSpan.Zero;

        if (timeline.IsOver)
        {
            Dispose();
            return TimeSpan.Zero;
        }

        IsUpToDate = timeline.IsRestorable;
        if (timeline.IsStateDue)
            _export ??= dependencies.Export();

        if (_export is { IsCompleted: true })
        {
            using StateExport state = TakeExport();
            timeline.WriteState(NameOf(state), state, Leads);
            return TimeSpan.Zero;
        }

        if (_export is not null || !timeline.IsRestorable)
            return dependencies.Options.Interval / 10;

        sweep.RunOnce(timeline.LineageId, timeline.Name);
        // Run again at the start of the next second, so that a mark makes that second restorable immediately.
        var toNextSecond = TimeSpan.FromMilliseconds(1001 - dependencies.Clock.GetUtcNow().Millisecond);
        return toNextSecond < dependencies.Options.Interval ? toNextSecond : dependencies.Options.Interval;
    }

    private void Tag(TimelineName timeline, string tag) => dependencies.Target.Write($"{timeline}/{tag}", default);

    private bool Leads() => dependencies.Node.LeadsIn == term;

    // The state's time must not precede any write in it, even if this member's clock is behind.
    private FullStateName NameOf(StateExport state) =>
        new(state.Index, state.Revision, Math.Max(dependencies.Now, dependencies.Store.Times.LastSecond), dependencies.Owner.Member);

    private StateExport TakeExport()
    {
        Task<StateExport> done = _export!;
        _export = null;
        return done.GetAwaiter().GetResult();
    }
}
