namespace Etcd.Client.Hosting;

/// <summary>Puts back what a restore, a rollback or a deletion took from the store, and adds the runs of version 0.2.0 to the history.</summary>
internal sealed partial class SchedulePlanner
{
    private const string Restored = "restored";

    private (StoredSchedule Schedule, bool IsRepair) Recover(ScheduleFacts facts, StoredSchedule stored)
    {
        // Deleting the state is how an operator takes back a future that a fast clock has claimed.
        StoredSchedule? known = facts.Memory.Known?.State.Last - facts.Now > options.MissedAfter ? null : facts.Memory.Known;
        if (facts.Keys.State is null)
        {
            stored = stored with
            {
                History = [.. stored.History.Where(run => (run.SkippedUntil ?? run.Occurrence) <= facts.Now)],
                Summary = new(Times.Min(facts.Now, stored.Summary.Since), stored.Summary.LastSuccess > facts.Now ? null : stored.Summary.LastSuccess),
            };
            stored = stored.WithNext(timetable.After(facts.Now));
        }

        // Version 0.2.0 records its results only in the state.
        if (stored.State.LastRun is { } last)
            stored = stored.WithOutcome(last.Ended is null ? last with { Result = EtcdRunResult.Unknown } : last, timetable).Normalized();
        (stored, bool isRepair) = known is null ? (stored, false) : Merge(facts, stored, known);
        // An operator's fast clock must not prolong the pause.
        if (stored.Pause?.Ended > facts.Now)
            stored = stored with { Pause = stored.Pause with { Ended = facts.Now } };

        // A live restore keeps the keys of the runs in progress.
        foreach ((string key, EtcdScheduleRun run) in facts.Keys.Runs.OrderBy(static entry => entry.Value.Occurrence))
        {
            if (!stored.State.Running.ContainsKey(key))
                (stored, isRepair) = (Including(stored, run, facts.Now).WithRunning(key, run), true);
        }

        return (stored.Normalized(), isRepair);
    }

    private (StoredSchedule Schedule, bool IsRepair) Merge(ScheduleFacts facts, StoredSchedule stored, StoredSchedule known)
    {
        StoredSchedule merged = known.History.Aggregate(stored, Remember).Normalized();
        // Only a restore takes the last result back, and then the uncopied results are lost too. The history has finer results than the state.
        EtcdScheduleRun? last = stored.State.LastRun;
        bool hasOlderResult = last != known.State.LastRun && (last is null || known.History.Any(run => run with { Result = last.Result } == last));
        bool lacksOutcomes = merged.History.Except(stored.History).Except(hasOlderResult ? [] : facts.Memory.Uncopied)
            .Any(static run => run.Result != EtcdRunResult.Unknown);
        int order = Nullable.Compare(known.State.Last, stored.State.Last);
        bool isRewound = order > 0 || (order == 0 && (lacksOutcomes || facts.Keys.State is null));
        (StoredSchedule newer, StoredSchedule older) = isRewound ? (known, stored) : (stored, known);
        merged = newer with
        {
            History = merged.History,
            Summary = newer.Summary with { LastSuccess = Enumerable.Max([merged.Summary.LastSuccess, known.Summary.LastSuccess]) },
            Pause = known.Pause?.Serial > (stored.Pause?.Serial ?? 0) ? known.Pause : stored.Pause,
        };

        // Version 0.2.0 finishes runs while the repair is pending, and would repeat one that is put back.
        foreach ((string key, EtcdScheduleRun run) in merged.State.Running.Where(entry => !facts.Keys.Runs.ContainsKey(entry.Key)))
        {
            if (merged.OutcomeOf(run) is not { } ended || ended.Started != run.Started)
                continue;
            bool hasJustEnded = ended == last && !stored.State.Running.ContainsKey(key);
            if (hasJustEnded)
            {
                IEnumerable<EtcdScheduleRun> repeats = (stored.State.Repeats ?? []).Where(repeat => StoredSchedule.IsSameOccurrence(repeat, run));
                merged = merged with { State = merged.State with { LastRun = last, Repeats = [.. (merged.State.Repeats ?? []).Union(repeats)] } };
            }

            if (hasJustEnded || ended.Result is not (EtcdRunResult.Interrupted or EtcdRunResult.Unknown))
                merged = merged.WithoutRunning(key);
        }

        // No claim may vanish without an outcome.
        foreach (EtcdScheduleRun run in older.Unfinished)
        {
            if (merged.OutcomeOf(run) is null && !merged.Unfinished.Concat(facts.Keys.Runs.Values).Any(other => StoredSchedule.IsSameOccurrence(other, run)))
                merged = merged.WithOutcome(run with { Result = EtcdRunResult.Unknown }, timetable);
        }

        return (merged, isRewound || lacksOutcomes || merged.Pause != stored.Pause);
    }

    private StoredSchedule Remember(StoredSchedule stored, EtcdScheduleRun outcome)
    {
        if (outcome.SkippedUntil is not { } until)
            return stored.WithOutcome(outcome, timetable);
        EtcdScheduleRun[] within = [.. stored.History.Where(other =>
            !other.IsTriggered && other.Occurrence <= until && (other.SkippedUntil ?? other.Occurrence) >= outcome.Occurrence)];
        if (within.All(other => other.SkippedUntil < until && other with { SkippedUntil = until } == outcome))
            return stored.Replacing(null, [outcome]);

        // Others have recorded a part of the span in their own way.
        DateTimeOffset recorded = within[^1].SkippedUntil ?? within[^1].Occurrence;
        return recorded >= until
            ? stored
            : stored.Replacing(null, [outcome with { Occurrence = Times.Min(timetable.After(recorded), until).ToUniversalTime() }]);
    }

    /// <summary>Moves the state past a run that it has lost. What became of the occurrences before that is unknown.</summary>
    private StoredSchedule Including(StoredSchedule stored, EtcdScheduleRun run, DateTimeOffset now)
    {
        if (run.IsTriggered || run.Occurrence <= stored.State.Last)
            return stored;
        DateTimeOffset first = stored.Local(stored.State.Next, timetable);
        if (first < run.Occurrence)
            stored = stored.WithSpan(NewSpan(first, timetable.Latest(first, run.Occurrence.AddTicks(-1)), Restored, now));
        return (stored with { State = stored.State with { Schedule = timetable.Text } }).Past(timetable.Local(run.Occurrence), timetable);
    }
}
