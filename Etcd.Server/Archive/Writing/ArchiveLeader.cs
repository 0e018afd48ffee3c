using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// The leader's archive work: it continues the cluster's timeline or begins a new one, and exports full states for it. An
/// instance lasts for one term, or until the first error.
/// </summary>
internal sealed class ArchiveLeader(ArchiveParts parts, ArchiveView view, RetentionSweep sweep, Term term) : IDisposable
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);

    private readonly WriterWatch _watch = new(parts);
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
            ArchiveLog.Gap(parts.Logger, e.Message);
            _deadEnd = _timeline is { IsRestorable: true } ? _timeline.Name : _deadEnd;
            Dispose();
            return parts.Options.Interval;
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
            _confirmed = parts.Node.LinearizeAsync(parts.Stopping).AsTask();
        }

        if (!_confirmed.IsCompleted || _export is not null)
            return Poll;

        _confirmed.GetAwaiter().GetResult();
        var own = OwnLineage.Find(parts, _listed);
        if (own is not null && !MayWrite(own))
        {
            _confirmed = null;
            return parts.Options.Interval;
        }

        bool continues = TryContinue(own);
        sweep.DeleteOwnAttempts(_listed, own, () => _timeline?.KeepUp());
        if (!continues && !TryBeginAtRestore())
            _export = parts.Export();

        return TimeSpan.Zero;
    }

    /// <summary>
    /// Whether this cluster may write to the archive. A cluster that has diverged from its lineage, or may be a copy, writes
    /// nothing while another cluster is writing that lineage.
    /// </summary>
    /// <returns>False if the caller must ask again later.</returns>
    /// <exception cref="IOException">Another cluster is writing the lineage.</exception>
    private bool MayWrite(OwnLineage own)
    {
        // Members that a recovery abandoned may have kept running, and may now form a quorum again.
        ArchiveSurplus? later = ArchiveCheck.FindLaterEpoch(parts, own.Lineage, _listed);
        if (later is not null && !parts.MayServeDespite(later))
            return false;

        // After a copy's recovery or a conflict, the original must still be backed up.
        bool watches = later is null && own.Last.Conflict is null && (own.IsApart || own.IsOfEarlierEpoch) && !own.IsRecovered;
        bool? isWritten = watches ? _watch.IsWritten([own.Lineage]) : false;
        if (isWritten == true || (isWritten == false && own is { IsApart: true, IsOfEarlierEpoch: false, HasMoved: false } && !parts.Bookmark.IsOverruled))
        {
            ArchiveLog.OtherHistory(parts.Logger, own.Last.Describe(), parts.Store.CurrentRevision, parts.Store.Times.LastSecond);
            parts.OnConflict();
        }

        return isWritten == true
            ? throw new IOException($"another cluster is writing timeline {own.Last.Name}. Stop the copy, or give it its own --archive")
            : isWritten == false;
    }

    private bool OpenAtStop(Func<StateExport>? export)
    {
        _listed = view.Lineages(createsRoot: export is not null);
        var own = OwnLineage.Find(parts, _listed);
        // Without a confirmation, a longer log in the archive may be that of a newer leader.
        if (own is { IsApart: true } or { IsOfEarlierEpoch: true, IsRecovered: false } || (export is null && own?.CanContinue(parts.Target, out _) != true))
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
        _isFork = own is { IsApart: true };
        if (own is null)
        {
            _lineage = parts.Bookmark.Lineage is { } id ? new Lineage(id, []) : null;
            parts.Status.Lost();
            if (_lineage is not null)
                ArchiveLog.Lost(parts.Logger, $"{parts.Place.Name} has no timeline of this cluster");

            return false;
        }

        _lineage = own.IsApart ? null : own.Lineage;
        if (!own.IsApart)
        {
            parts.Bookmark.Save(own.Lineage.Id);
            parts.Switched.ReleaseThrough(own.NewestState);
        }

        if (own.Last.Name == _deadEnd)
            return false;

        if (!own.CanContinue(parts.Target, out string? obstacle))
        {
            if (obstacle is not null)
                ArchiveLog.Gap(parts.Logger, obstacle);

            return false;
        }

        var copy = new LogCopy(parts, own.Last);
        _timeline = new TimelineWriter(parts, view, copy, own.Lineage, own.Last);
        ArchiveLog.Continued(parts.Logger, own.Last.Name.ToString(), copy.Last.Next.Value);
        return true;
    }

    private bool TryBeginAtRestore()
    {
        if (parts.Switched.Oldest is not { State: var state } restore || state.Index > parts.Node.Applied)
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
            parts.Switched.ReleaseThrough(state.Index);
            throw;
        }
    }

    private void Begin(StateName first, StateExport state)
    {
        var name = new TimelineName(
            DateTimeOffset.FromUnixTimeMilliseconds(parts.Clock.GetUtcNow().ToUnixTimeMilliseconds()), parts.Owner.ClusterId, parts.Owner.Member);
        while (parts.Target.List(name + "/").Count > 0)
            name = name with { Began = name.Began.AddMilliseconds(1) };

        Lineage lineage = _lineage ?? new Lineage(name, []);
        _timeline = new TimelineWriter(parts, view, new LogCopy(parts, name, first), lineage, existing: null);
        sweep.NoteAttempt(name);
        Tag(name, TagNames.Lineage(lineage.Id));
        if (lineage.WasRestorable)
            Tag(name, TagNames.Predecessor(lineage.Current.Name));
        else if (_isFork)
            Tag(name, TagNames.Fork);

        foreach (MemberId founder in parts.Founders())
            Tag(name, TagNames.Founder(founder));

        Timeline.Begin(parts.Target, name);
        // Copy the log before writing the state, to fail early if the log has been purged.
        _timeline.CopyLog();
        ArchiveLog.Began(parts.Logger, name.ToString(), first.Index.Value, first.Revision);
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
            _export ??= parts.Export();

        if (_export is { IsCompleted: true })
        {
            using StateExport state = TakeExport();
            timeline.WriteState(NameOf(state), state, Leads);
            return TimeSpan.Zero;
        }

        if (_export is not null || !timeline.IsRestorable)
            return parts.Options.Interval / 10;

        sweep.RunOnce(timeline.LineageId, timeline.Name);
        // Run again at the start of the next second, so that a mark makes that second restorable immediately.
        var toNextSecond = TimeSpan.FromMilliseconds(1001 - parts.Clock.GetUtcNow().Millisecond);
        return toNextSecond < parts.Options.Interval ? toNextSecond : parts.Options.Interval;
    }

    private void Tag(TimelineName timeline, string tag) => parts.Target.Write($"{timeline}/{tag}", default);

    private bool Leads() => parts.Node.LeadsIn == term;

    // The state's time must not precede any write in it, even if this member's clock is behind.
    private StateName NameOf(StateExport state) =>
        new(state.Index, state.Revision, Math.Max(parts.Now, parts.Store.Times.LastSecond), parts.Owner.Member);

    private StateExport TakeExport()
    {
        Task<StateExport> done = _export!;
        _export = null;
        return done.GetAwaiter().GetResult();
    }
}
