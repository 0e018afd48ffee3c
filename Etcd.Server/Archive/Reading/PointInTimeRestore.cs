using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Reading;

/// <summary>
/// Rebuilds the state at one point in an archive. It returns exactly that state or fails; it never substitutes a nearby one.
/// </summary>
/// <param name="context">The archive and the disk.</param>
/// <param name="point">The point.</param>
/// <param name="horizon">The latest plausible time. Later times came from a wrong clock.</param>
/// <param name="path">The full path that a snapshot would get.</param>
internal sealed class PointInTimeRestore(ArchiveReadContext context, ArchivePoint point, long horizon, string path)
{
    private readonly TimelineSelector _search = new(point, horizon);

    // Why the best candidate failed.
    private Exception? _failure;

    /// <summary>Tries each timeline that has the point, from its newest state that can be loaded.</summary>
    /// <exception cref="IOException">The archive does not have the point, or cannot be read; or the disk is full.</exception>
    /// <exception cref="InvalidDataException">An object that is needed to reach the point is corrupt.</exception>
    public ArchivedState Run(IReadOnlyList<Lineage> lineages)
    {
        (Lineage lineage, Timeline[] timelines) = _search.Find(lineages);
        foreach (Timeline timeline in timelines.Select(t => t.WithConflict(_search.StatesBefore(lineage, t), context.Target)))
        {
            IEnumerable<FullStateName> states = _search.StatesBefore(lineage, timeline);
            foreach (FullStateName state in states.Where(s => s.Index < timeline.Conflict || timeline.Conflict is null))
            {
                if (TryLoad(timeline, state) is not { } replay)
                    continue;

                if (TryReach(new Start(lineage, timeline, state), replay) is { } found)
                    return found;

                // Starting from an older state would not help, because it needs the same log.
                break;
            }
        }

        throw _failure ?? _search.PointNotFound(lineage.Timelines);
    }

    private TimelineReplay? TryLoad(Timeline timeline, FullStateName state)
    {
        try
        {
            return new TimelineReplay(context, timeline, state, path);
        }
        catch (InvalidDataException e)
        {
            context.OnCorruption(e.Message);
            _failure ??= new InvalidDataException($"{e.Message}; \"etcdutl archive verify\" shows what is intact", e);
            return null;
        }
    }

    private ArchivedState? TryReach(Start start, TimelineReplay replay)
    {
        StateExport? state = null;
        LogIndex? last = null;
        try
        {
            state = point.Second == 0 ? ReachRevision(start, replay) : ReachSecond(start, replay, out last);
        }
        finally
        {
            if (state is null)
                replay.Dispose();
        }

        return state is not null ? Result(start, replay, state) : last is { } index ? ReplayAgain(start, index) : null;
    }

    private StateExport? ReachRevision(Start start, TimelineReplay replay)
    {
        replay.RunUntil(() => !point.IsEnd && replay.Store.WorkingRevision >= point.Revision);
        if (point.IsEnd ? replay is { Corruption: null, RestoredAt: null } : replay.Store.CurrentRevision == point.Revision)
            return replay.Capture();

        _failure ??= EndedEarly(start, replay);
        return null;
    }

    /// <summary>
    /// Returns the state at the requested time. If the replay has passed that state, returns null and the index at which a second
    /// replay must stop. On failure, both are null.
    /// </summary>
    private StateExport? ReachSecond(Start start, TimelineReplay replay, out LogIndex? last)
    {
        using var search = new TimeSearch(replay, start.State, point.Second, horizon);
        search.Run();
        bool isAtEnd = !search.HasNextWrite && replay is { Corruption: null, RestoredAt: null };
        bool isDisputed = search.IsDisputed(start.Timeline);
        if (!isDisputed && (search.IsProven(start.Timeline) || (isAtEnd && TimelineSelector.IsOpenEnded(start.Lineage, start.Timeline))))
        {
            last = search.Last;
            return search.TakeState();
        }

        last = null;
        _failure ??= !search.HasNextWrite && !isDisputed ? EndedEarly(start, replay) : new IOException(
            $"the archive cannot tell which revision was the newest at {point}: a member's clock was wrong, or an etcd member accepted writes. "
            + $"Restore by revision instead; that time is near revision {search.Revision}");
        return null;
    }

    private ArchivedState ReplayAgain(Start start, LogIndex last)
    {
        var replay = new TimelineReplay(context, start.Timeline, start.State, path);
        try
        {
            replay.RunUntil(() => replay.Index >= last);
            return replay.Index == last ? Result(start, replay, replay.Capture()) : throw EndedEarly(start, replay);
        }
        catch
        {
            replay.Dispose();
            throw;
        }
    }

    private ArchivedState Result(Start start, TimelineReplay replay, StateExport state)
    {
        long end = start.Timeline.LastSecondUpTo(horizon);
        long second = point.Revision != 0 ? replay.Store.Times.LastSecond : point.IsEnd ? end : Math.Min(point.Second, end);
        return new ArchivedState(replay, state, new RestoredPoint(start.Timeline.Name, state.Revision, state.Index, second));
    }

    private Exception EndedEarly(Start start, TimelineReplay replay)
    {
        long revision = replay.Store.WorkingRevision;
        if (replay.Corruption is { } damage)
            return new InvalidDataException($"{damage}; the last state before that is --timeline {start.Timeline.Name} --to {revision}");

        return replay.RestoredAt is null || point.Revision != 0 ? _search.PointNotFound(start.Lineage.Timelines) : new IOException(
            $"after revision {revision}, a snapshot was restored into the running cluster, and timeline {start.Timeline.Name} does not have "
            + $"that state; ask for revision {revision} to get the one before");
    }

    private sealed record Start(Lineage Lineage, Timeline Timeline, FullStateName State);
}
