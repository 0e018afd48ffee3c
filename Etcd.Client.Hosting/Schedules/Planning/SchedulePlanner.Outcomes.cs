namespace Etcd.Client.Hosting;

/// <summary>Records how runs have ended. An instance claims nothing until everything that it knows is stored.</summary>
internal sealed partial class SchedulePlanner
{
    /// <summary>Merges the stored keys with this instance's memory and results, and writes back any difference.</summary>
    private ScheduleDecision Reconcile(ScheduleFacts facts)
    {
        StoredSchedule stored = ReadStored(facts);
        (StoredSchedule known, bool isRepair) = Recover(facts, stored);
        ScheduleMemory memory = UpdateMemory(facts, known, isRepair);

        StoredSchedule wanted = known;
        foreach ((string key, RunReport report) in facts.Reports)
            wanted = EndRun(facts, wanted, key, report);

        bool wasTriggerHandled = wanted.Triggered.Any(time => time == facts.Keys.Trigger?.Time)
            || (isRepair && IsTriggerRevived(facts.Keys, stored, known, memory));
        if (!wasTriggerHandled && IsUpToDate(facts, stored, wanted))
            return new(memory);

        IEnumerable<EtcdScheduleRun> results =
            facts.Reports.Values.Where(static report => report.WasCalled).Select(static report => report.Run);
        return new(memory)
        {
            Write = wanted,
            Outcomes = [.. results.Except(stored.History)],
            IsRepair = isRepair,
            TakesTrigger = wasTriggerHandled,
            IsSettled = false,
        };
    }

    private StoredSchedule ReadStored(ScheduleFacts facts) => new(
        facts.Keys.State ?? new(timetable.Text, default, []),
        facts.Keys.Summary ?? new(facts.Now),
        facts.Keys.Pause,
        facts.Keys.History);

    private static bool IsUpToDate(ScheduleFacts facts, StoredSchedule stored, StoredSchedule wanted)
    {
        bool keysExist = facts.Keys is { State: not null, Summary: not null };
        bool hasRunKeyToDelete = facts.Reports.Keys.Any(facts.Keys.Runs.ContainsKey);
        return keysExist && wanted.IsSameAs(stored) && !hasRunKeyToDelete;
    }

    private ScheduleMemory UpdateMemory(ScheduleFacts facts, StoredSchedule known, bool isRepair)
    {
        (ScheduleSnapshot found, ScheduleMemory memory) = (facts.Keys, facts.Memory);
        bool hasReconnected = facts.WasReread && memory.Known is not null;
        bool hasOrphanedRun = !known.State.Running.Keys.All(found.Runs.ContainsKey);
        bool mayHaveMissedRuns = facts.WasReread || isRepair || HasUnseenWrites(found, memory);
        return memory with
        {
            Known = known,
            Joined = Times.Min(facts.Now, memory.Joined),
            ReconnectedAt = hasReconnected ? facts.Uptime : memory.ReconnectedAt,
            OrphanedSince = hasOrphanedRun ? memory.OrphanedSince ?? facts.Uptime : null,
            StateVersion = found.StateVersion,
            UntriggeredAt = LastRevisionWithoutTrigger(found, memory),
            // The TTL is a margin for clocks that are ahead of this one.
            Unwatched = mayHaveMissedRuns ? (facts.Now + options.TimeToLive, found.Revision) : memory.Unwatched,
        };
    }

    /// <summary>Whether the state was written so often since the last decision that a claim may have been rolled back.</summary>
    private static bool HasUnseenWrites(ScheduleSnapshot found, ScheduleMemory memory)
    {
        bool hasSameLastOccurrence = found.State?.Last == memory.Known?.State.Last;
        int explainedWrites = hasSameLastOccurrence ? 1 : 2;
        return found.StateVersion - memory.StateVersion > explainedWrites;
    }

    private static long LastRevisionWithoutTrigger(ScheduleSnapshot found, ScheduleMemory memory)
    {
        if (found.Trigger is null)
            return found.Revision;
        bool hasRevisionGoneBack = found.Revision < memory.UntriggeredAt;
        return hasRevisionGoneBack ? 0 : memory.UntriggeredAt;
    }

    /// <summary>Whether a restore has brought back a trigger that was already handled.</summary>
    private static bool IsTriggerRevived(
        ScheduleSnapshot found, StoredSchedule stored, StoredSchedule known, ScheduleMemory memory)
    {
        bool isHistoryFull = known.History.Length >= ScheduleKeys.HistoryMax;
        if (isHistoryFull && found.Trigger?.Time < known.History[0].Occurrence)
            return true;

        // An old revision alone proves nothing, because new triggers get one too after a restore lowers the revision.
        bool hasOldRevision = found.Trigger?.Revision <= memory.UntriggeredAt;
        bool hasLostTriggeredRun = known.Triggered.Except(stored.Triggered).Any();
        return hasOldRevision && hasLostTriggeredRun;
    }

    /// <summary>Ends a run that is in the state but has lost its key.</summary>
    private ScheduleDecision? RecordCrash(ScheduleFacts facts, StoredSchedule stored)
    {
        // If this instance was disconnected, the run's instance probably was too, and is about to report its result.
        bool hasJustReconnected = facts.Uptime - facts.Memory.ReconnectedAt < options.TimeToLive;
        bool wasJustOrphaned = facts.Uptime - facts.Memory.OrphanedSince < options.TimeToLive;
        if (hasJustReconnected && wasJustOrphaned)
            return null;
        if (OrphanedRuns(facts, stored).FirstOrDefault() is not ({ } key, { } run))
            return null;

        EtcdScheduleRun crashed = run with { Result = EtcdRunResult.Unknown };
        return new(facts.Memory) { Write = EndRun(facts, stored, key, new(crashed)), Outcomes = [crashed] };
    }

    private static IEnumerable<KeyValuePair<string, EtcdScheduleRun>> OrphanedRuns(
        ScheduleFacts facts, StoredSchedule stored) =>
        stored.State.Running.Where(entry => !facts.Keys.Runs.ContainsKey(entry.Key));

    /// <summary>Removes a run's claim, records its outcome, and queues it again if it is to be repeated.</summary>
    private StoredSchedule EndRun(ScheduleFacts facts, StoredSchedule stored, string key, RunReport report)
    {
        bool isClaimed = stored.State.Running.ContainsKey(key);
        bool isCancelled = facts.Keys.Cancelled.Contains(key);
        stored = stored.WithoutRunning(key);

        // If the job was never called, another instance gets the occurrence, whatever the interruption policy is.
        if (!report.WasCalled && !isCancelled)
            return isClaimed ? stored.WithRepeat(InStateFormat(report.Run)).Normalized() : stored;

        StoredSchedule ended = RecordOutcome(stored, report.Run, isClaimed);
        if (isClaimed && !isCancelled && ShouldRepeat(report))
            ended = ended.WithRepeat(InStateFormat(report.Run) with { IsRepeat = true });
        return ended.Normalized();
    }

    private StoredSchedule RecordOutcome(StoredSchedule stored, EtcdScheduleRun run, bool isClaimed)
    {
        StoredSchedule recorded = stored.WithOutcome(run, timetable);
        bool isNewOutcome = !ReferenceEquals(recorded, stored);
        bool correctsLastRun = stored.State.LastRun is { } last && StoredSchedule.IsSameOccurrence(last, run);
        return isNewOutcome && (isClaimed || correctsLastRun)
            ? recorded with { State = recorded.State with { LastRun = InStateFormat(run) } }
            : recorded;
    }

    /// <summary>The state key stores a cancelled or crashed run as interrupted. Only the history tells them apart.</summary>
    private static EtcdScheduleRun InStateFormat(EtcdScheduleRun run) =>
        run.Result is EtcdRunResult.Cancelled or EtcdRunResult.Unknown ? run with { Result = EtcdRunResult.Interrupted } : run;

    private bool ShouldRepeat(RunReport report)
    {
        // A repeat is repeated again only after a graceful shutdown. Otherwise a job that crashes its process would
        // take down one instance after another.
        bool hasAttemptLeft = report.IsOrderly || !report.Run.IsRepeat;
        return options.Interruption == EtcdInterruptionPolicy.RunAgain && WasCutShort(report.Run) && hasAttemptLeft;
    }

    private static bool WasCutShort(EtcdScheduleRun run) =>
        run.Result is EtcdRunResult.Interrupted or EtcdRunResult.Unknown;
}
