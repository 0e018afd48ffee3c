namespace Etcd.Client.Hosting;

/// <summary>
/// The steps that exist only to share a schedule with instances of release 0.2.0, which are called legacy instances.
/// They keep no history, ignore pauses, write triggers without a time, and do not wait for a repair.
/// </summary>
internal sealed partial class SchedulePlanner
{
    private static string? FindLegacyInstanceConcern(ScheduleMember[] members, StoredSchedule stored) =>
        stored.IsPaused && members.FirstOrDefault(static member => member.IsLegacy) is { } legacy
            ? $"It is paused, but {legacy.Instance} runs version 0.2.0 and ignores that."
            : null;

    /// <summary>Maps a result to one that legacy instances can parse. The state key must contain no others.</summary>
    private static EtcdScheduleRun WithLegacyResult(EtcdScheduleRun run) =>
        run.Result is EtcdRunResult.Cancelled or EtcdRunResult.Unknown
            ? run with { Result = EtcdRunResult.Interrupted }
            : run;

    /// <summary>Adds the state's last run to the history, because legacy instances record a result only there.</summary>
    private StoredSchedule ImportLegacyResult(StoredSchedule stored)
    {
        if (stored.State.LastRun is not { } last)
            return stored;
        EtcdScheduleRun outcome = last.Ended is null ? last with { Result = EtcdRunResult.Unknown } : last;
        return stored.WithOutcome(outcome, timetable).Normalized();
    }

    /// <summary>Returns the imported results that no instance has written to the history keys yet.</summary>
    private static EtcdScheduleRun[] FindLegacyResults(ScheduleSnapshot found, ScheduleMemory memory, StoredSchedule known)
    {
        return [.. known.History.Except(found.History).Where(run => memory.LegacyResults.Contains(run) || IsNew(run))];

        bool IsNew(EtcdScheduleRun run) => run == found.State?.LastRun && memory.Known?.History.Contains(run) != true;
    }

    /// <summary>
    /// Returns the imported results whose absence from the history is no sign of a restore. There are none if the
    /// state's last run has gone back to an earlier one, which only a restore causes.
    /// </summary>
    private static EtcdScheduleRun[] UnwrittenLegacyResults(ScheduleMemory memory, StoredSchedule stored, StoredSchedule known)
    {
        EtcdScheduleRun? last = stored.State.LastRun;
        if (last == known.State.LastRun)
            return memory.LegacyResults;

        // The comparison ignores the result, which is more precise in the history than in the state.
        bool hasGoneBack = last is null || known.History.Any(run => run with { Result = last.Result } == last);
        return hasGoneBack ? [] : memory.LegacyResults;
    }

    /// <summary>Whether a run was ended in the stored state while a repair was pending.</summary>
    private static bool WasEndedByLegacyInstance(StoredSchedule stored, string key, EtcdScheduleRun outcome) =>
        outcome == stored.State.LastRun && !stored.State.Running.ContainsKey(key);

    /// <summary>Copies the result and the repeats that a legacy instance has stored for a run.</summary>
    private static StoredSchedule AdoptLegacyEnd(StoredSchedule merged, StoredSchedule stored, EtcdScheduleRun run)
    {
        IEnumerable<EtcdScheduleRun> added =
            (stored.State.Repeats ?? []).Where(repeat => StoredSchedule.IsSameOccurrence(repeat, run));
        EtcdScheduleRun[] repeats = [.. (merged.State.Repeats ?? []).Union(added)];
        return merged with { State = merged.State with { LastRun = stored.State.LastRun, Repeats = repeats } };
    }

    // A trigger without a time may be new, so it counts as old only if its timetable has been replaced too.
    private DateTimeOffset EstimateLegacyTriggerTime(StoredSchedule stored, DateTimeOffset now) =>
        HasOwnTimetable(stored) ? now : stored.State.Next;

    // In a time zone with negative daylight saving, a legacy instance can set Next to an occurrence that is claimed.
    private static bool HasLegacyClaimedNext(ScheduleState state) => state.Next <= state.Last;
}
