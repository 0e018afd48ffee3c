namespace Etcd.Client.Hosting;

/// <summary>Recovers what a restore, a rollback or a deletion has removed from the store.</summary>
internal sealed partial class SchedulePlanner
{
    /// <returns>The schedule as it should be stored, and whether the store has lost any of it.</returns>
    private (StoredSchedule Schedule, bool IsRepair) Recover(ScheduleFacts facts, StoredSchedule stored)
    {
        if (facts.Keys.State is null)
            stored = RestartFrom(facts.Now, stored);
        stored = WithLastRunInHistory(stored);

        // An operator undoes the claims of a fast clock by deleting the state, so those must not be written back.
        bool isRepair = false;
        if (facts.Memory.Known is { } known && !IsClaimedByFastClock(known, facts.Now))
            (stored, isRepair) = Merge(facts, stored, known);
        stored = ClampPauseEnd(stored, facts.Now);

        // A live restore rewinds the state, but keeps the keys of the runs in progress.
        foreach ((string key, EtcdScheduleRun run) in facts.Keys.Runs.OrderBy(static entry => entry.Value.Occurrence))
        {
            if (stored.State.Running.ContainsKey(key))
                continue;
            stored = AdvancePastLostRun(stored, run, facts.Now).WithRunning(key, run);
            isRepair = true;
        }

        return (stored.Normalized(), isRepair);
    }

    /// <summary>Starts a schedule that has no state, and drops whatever its other keys say about the future.</summary>
    private StoredSchedule RestartFrom(DateTimeOffset now, StoredSchedule stored)
    {
        DateTimeOffset? lastSuccess = stored.Summary.LastSuccess > now ? null : stored.Summary.LastSuccess;
        StoredSchedule restarted = stored with
        {
            History = [.. stored.History.Where(run => LastOccurrenceOf(run) <= now)],
            Summary = new(Times.Min(now, stored.Summary.Since), lastSuccess),
        };
        return restarted.WithNext(timetable.After(now));
    }

    /// <summary>Adds the state's last run to the history. A schedule that release 0.2.0 stored has that result only in its state.</summary>
    private StoredSchedule WithLastRunInHistory(StoredSchedule stored)
    {
        if (stored.State.LastRun is not { } last)
            return stored;
        EtcdScheduleRun outcome = last.Ended is null ? last with { Result = EtcdRunResult.Unknown } : last;
        return stored.WithOutcome(outcome, timetable).Normalized();
    }

    // An operator's fast clock must not prolong the pause.
    private static StoredSchedule ClampPauseEnd(StoredSchedule stored, DateTimeOffset now) =>
        stored.Pause?.Ended > now ? stored with { Pause = stored.Pause with { Ended = now } } : stored;

    /// <summary>Combines the stored schedule with the remembered one. The state comes from whichever is newer.</summary>
    private (StoredSchedule Schedule, bool IsRepair) Merge(ScheduleFacts facts, StoredSchedule stored, StoredSchedule known)
    {
        StoredSchedule combined = known.History.Aggregate(stored, MergeOutcome).Normalized();
        bool hasLostOutcomes = combined.History.Except(stored.History).Any(static run => run.Result != EtcdRunResult.Unknown);
        bool isRewound = IsRewound(facts, stored, known, hasLostOutcomes);
        (StoredSchedule newer, StoredSchedule older) = isRewound ? (known, stored) : (stored, known);

        DateTimeOffset? lastSuccess = Enumerable.Max([combined.Summary.LastSuccess, known.Summary.LastSuccess]);
        bool hasLostPauseRequest = known.Pause?.Serial > (stored.Pause?.Serial ?? 0);
        StoredSchedule merged = newer with
        {
            History = combined.History,
            Summary = newer.Summary with { LastSuccess = lastSuccess },
            Pause = hasLostPauseRequest ? known.Pause : stored.Pause,
        };
        merged = DropEndedClaims(facts, merged);
        merged = RecordLostClaims(facts, merged, older);
        return (merged, isRewound || hasLostOutcomes || hasLostPauseRequest);
    }

    private static bool IsRewound(ScheduleFacts facts, StoredSchedule stored, StoredSchedule known, bool hasLostOutcomes) =>
        known.State.Last == stored.State.Last
            ? hasLostOutcomes || facts.Keys.State is null
            : Nullable.Compare(known.State.Last, stored.State.Last) > 0;

    /// <summary>Removes the claims of runs that have ended, which would be repeated if they were written back.</summary>
    private static StoredSchedule DropEndedClaims(ScheduleFacts facts, StoredSchedule merged)
    {
        foreach ((string key, EtcdScheduleRun run) in OrphanedRuns(facts, merged))
        {
            if (merged.OutcomeOf(run) is { } outcome && outcome.Started == run.Started && !WasCutShort(outcome))
                merged = merged.WithoutRunning(key);
        }

        return merged;
    }

    /// <summary>Records an unknown result for claims that only the older state has, so that no claim just vanishes.</summary>
    private StoredSchedule RecordLostClaims(ScheduleFacts facts, StoredSchedule merged, StoredSchedule older)
    {
        foreach (EtcdScheduleRun run in older.Unfinished)
        {
            bool isStillUnfinished = merged.Unfinished.Concat(facts.Keys.Runs.Values)
                .Any(other => StoredSchedule.IsSameOccurrence(other, run));
            if (merged.OutcomeOf(run) is null && !isStillUnfinished)
                merged = merged.WithOutcome(run with { Result = EtcdRunResult.Unknown }, timetable);
        }

        return merged;
    }

    private StoredSchedule MergeOutcome(StoredSchedule stored, EtcdScheduleRun outcome) =>
        outcome.SkippedUntil is { } until ? MergeSpan(stored, outcome, until) : stored.WithOutcome(outcome, timetable);

    private StoredSchedule MergeSpan(StoredSchedule stored, EtcdScheduleRun span, DateTimeOffset until)
    {
        EtcdScheduleRun[] overlapping = [.. stored.History.Where(Overlaps)];
        if (overlapping.All(IsShorterCopy))
            return stored.Replacing(null, [span]);

        // Other instances have recorded a part of the span differently, so only the remainder is added.
        DateTimeOffset recordedUntil = LastOccurrenceOf(overlapping[^1]);
        if (recordedUntil >= until)
            return stored;
        DateTimeOffset first = Times.Min(timetable.After(recordedUntil), until).ToUniversalTime();
        return stored.Replacing(null, [span with { Occurrence = first }]);

        bool Overlaps(EtcdScheduleRun other) =>
            !other.IsTriggered && other.Occurrence <= until && LastOccurrenceOf(other) >= span.Occurrence;

        bool IsShorterCopy(EtcdScheduleRun other) =>
            other.SkippedUntil < until && other with { SkippedUntil = until } == span;
    }

    private static DateTimeOffset LastOccurrenceOf(EtcdScheduleRun outcome) => outcome.SkippedUntil ?? outcome.Occurrence;

    /// <summary>Moves the state past a run that it has lost. The occurrences before that run get an unknown result.</summary>
    private StoredSchedule AdvancePastLostRun(StoredSchedule stored, EtcdScheduleRun run, DateTimeOffset now)
    {
        if (run.IsTriggered || run.Occurrence <= stored.State.Last)
            return stored;

        DateTimeOffset first = stored.Local(stored.State.Next, timetable);
        if (first < run.Occurrence)
        {
            DateTimeOffset lastBeforeRun = timetable.Latest(first, run.Occurrence.AddTicks(-1));
            stored = stored.WithSpan(NewSpan(first, lastBeforeRun, SkipReasons.Restored, now));
        }

        stored = stored with { State = stored.State with { Schedule = timetable.Text } };
        return stored.AdvancedPast(timetable.Local(run.Occurrence), timetable);
    }
}
