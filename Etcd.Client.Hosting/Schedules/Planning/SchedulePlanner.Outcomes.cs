namespace Etcd.Client.Hosting;

/// <summary>Records how runs have ended. An instance claims nothing until the store has all that it knows.</summary>
internal sealed partial class SchedulePlanner
{
    private ScheduleDecision Settle(ScheduleFacts facts)
    {
        (ScheduleSnapshot found, ScheduleMemory memory) = (facts.Keys, facts.Memory);
        var stored = new StoredSchedule(found.State ?? new(timetable.Text, default, []), found.Summary ?? new(facts.Now), found.Pause, found.History);
        (StoredSchedule known, bool isRepair) = Recover(facts, stored);
        // Between two decisions, there can be a claim and its rollback.
        bool hasGap = found.StateVersion - memory.StateVersion > (found.State?.Last == memory.Known?.State.Last ? 1 : 2);
        memory = memory with
        {
            Known = known,
            Uncopied = [.. known.History.Except(found.History)
                .Where(run => memory.Uncopied.Contains(run) || (run == found.State?.LastRun && memory.Known?.History.Contains(run) != true))],
            Joined = Times.Min(facts.Now, memory.Joined),
            ReconnectedAt = facts.WasReread && memory.Known is not null ? facts.Uptime : memory.ReconnectedAt,
            OrphanedSince = known.State.Running.Keys.All(found.Runs.ContainsKey) ? null : memory.OrphanedSince ?? facts.Uptime,
            StateVersion = found.StateVersion,
            UntriggeredAt = found.Trigger is null ? found.Revision : found.Revision < memory.UntriggeredAt ? 0 : memory.UntriggeredAt,
            // The TTL is the margin for clocks that are ahead.
            Unwatched = facts.WasReread || isRepair || hasGap ? (facts.Now + options.TimeToLive, found.Revision) : memory.Unwatched,
        };

        StoredSchedule settled = facts.Reports.Aggregate(known, (schedule, report) => End(facts, schedule, report.Key, report.Value));
        bool wasAnswered = settled.Triggered.Any(time => time == found.Trigger?.Time) || (isRepair && HasOldTrigger(found, stored, known, memory));
        if (found is { State: not null, Summary: not null } && !wasAnswered && settled.IsSameAs(stored) && !facts.Reports.Keys.Any(found.Runs.ContainsKey))
            return new(memory);
        IEnumerable<EtcdScheduleRun> results = facts.Reports.Values.Where(static report => report.WasCalled).Select(static report => report.Run);
        return new(memory) { Write = settled, Outcomes = [.. results.Except(stored.History)], IsRepair = isRepair, TakesTrigger = wasAnswered, IsSettled = false };
    }

    // It is older than a full history, or has an old revision. A restore can lower revisions, so the store must then also have lost a triggered run.
    private static bool HasOldTrigger(ScheduleSnapshot found, StoredSchedule stored, StoredSchedule known, ScheduleMemory memory) =>
        (known.History.Length >= ScheduleKeys.HistoryMax && found.Trigger?.Time < known.History[0].Occurrence)
        || (found.Trigger?.Revision <= memory.UntriggeredAt && known.Triggered.Except(stored.Triggered).Any());

    private ScheduleDecision? RecordCrash(ScheduleFacts facts, StoredSchedule stored)
    {
        // If this instance was cut off, so was probably the run's, which is about to report its result.
        if (facts.Uptime - facts.Memory.ReconnectedAt < options.TimeToLive && facts.Uptime - facts.Memory.OrphanedSince < options.TimeToLive)
            return null;
        if (stored.State.Running.FirstOrDefault(entry => !facts.Keys.Runs.ContainsKey(entry.Key)) is not ({ } key, { } run))
            return null;
        run = run with { Result = EtcdRunResult.Unknown };
        return new(facts.Memory) { Write = End(facts, stored, key, new(run)), Outcomes = [run] };
    }

    private StoredSchedule End(ScheduleFacts facts, StoredSchedule stored, string key, RunReport report)
    {
        EtcdScheduleRun run = report.Run;
        bool isClaimed = stored.State.Running.ContainsKey(key);
        bool isCancelled = facts.Keys.Cancelled.Contains(key);
        // The state holds only the results that version 0.2.0 can read.
        EtcdScheduleRun readable = run.Result is EtcdRunResult.Cancelled or EtcdRunResult.Unknown ? run with { Result = EtcdRunResult.Interrupted } : run;
        stored = stored.WithoutRunning(key);
        // Whatever the policy, an occurrence that nobody has begun goes to another instance.
        if (!report.WasCalled && !isCancelled)
            return isClaimed ? stored.WithRepeat(readable).Normalized() : stored;

        StoredSchedule ended = stored.WithOutcome(run, timetable);
        if (!ReferenceEquals(ended, stored) && (isClaimed || (stored.State.LastRun is { } last && StoredSchedule.IsSameOccurrence(last, run))))
            ended = ended with { State = ended.State with { LastRun = readable } };
        // Only a shutdown repeats a repeat: a job that crashes its process would take down one instance after another.
        bool mayRepeat = isClaimed && !isCancelled && options.Interruption == EtcdInterruptionPolicy.RunAgain && (report.IsOrderly || !run.IsRepeat);
        if (mayRepeat && run.Result is EtcdRunResult.Interrupted or EtcdRunResult.Unknown)
            ended = ended.WithRepeat(readable with { IsRepeat = true });
        return ended.Normalized();
    }
}
