namespace Etcd.Client.Hosting;

/// <summary>Decides where a schedule continues after its timetable has changed, or it was removed and added again.</summary>
internal sealed partial class SchedulePlanner
{
    // A schedule that is overdue or interrupted for longer than this is assumed to have been removed from the
    // application and added again. It does not catch up on its old runs.
    private static readonly TimeSpan DeploymentMax = TimeSpan.FromDays(7);

    /// <summary>Replaces the stored timetable with this instance's.</summary>
    private ScheduleDecision Redefine(ScheduleFacts facts, StoredSchedule old, DateTimeOffset agreed)
    {
        DateTimeOffset pending = timetable.Local(old.State.Next);
        bool isDue = pending <= facts.Now;
        bool awaitsMajority = isDue && agreed < pending;
        if (awaitsMajority)
            return DoNothing(facts);

        StoredSchedule stored = AdoptTimetable(facts, old, agreed);
        // The old instances did not run this occurrence, so it stays pending.
        bool becameDueDuringDeployment = isDue && pending >= facts.Memory.Joined;
        if (becameDueDuringDeployment)
            return new(facts.Memory) { Write = stored };

        DateTimeOffset now = timetable.Local(isDue ? agreed : facts.Now);
        bool wasRemoved = now - pending >= DeploymentMax;
        return wasRemoved
            ? Skip(facts, stored, pending, now, SkipReasons.Redefined)
            : Reschedule(facts, stored, pending, now, isDue);
    }

    private StoredSchedule AdoptTimetable(ScheduleFacts facts, StoredSchedule old, DateTimeOffset agreed)
    {
        StoredSchedule stored = old with
        {
            State = old.State with { Schedule = timetable.Text },
            // These have the UTC offsets of the old time zone.
            Summary = old.Summary with { Last = null, Next = null },
        };
        bool areRunsObsolete = facts.Keys.Runs.Count == 0
            && stored.Unfinished.All(run => agreed - run.Started >= DeploymentMax);
        return areRunsObsolete ? AbandonUnfinished(stored) : stored;
    }

    /// <summary>Ends the unfinished runs without repeating them.</summary>
    private StoredSchedule AbandonUnfinished(StoredSchedule stored)
    {
        StoredSchedule result = stored with { State = stored.State with { Running = [], Repeats = null } };
        foreach (EtcdScheduleRun run in stored.Unfinished.Where(run => stored.OutcomeOf(run) is null))
            result = result.WithOutcome(run with { Result = EtcdRunResult.Unknown }, timetable);
        return result;
    }

    /// <summary>Replaces the old timetable's pending occurrence with one of the new timetable.</summary>
    private ScheduleDecision Reschedule(
        ScheduleFacts facts, StoredSchedule stored, DateTimeOffset pending, DateTimeOffset now, bool isDue)
    {
        DateTimeOffset last = timetable.Local(stored.State.Last ?? Times.Min(stored.Summary.Since, now));
        DateTimeOffset passed = timetable.Latest(last, now);
        bool hasRecentlyPassed = passed > last && now - passed < DeploymentMax;
        bool wouldLoseRun = hasRecentlyPassed && pending < timetable.After(now);
        if (wouldLoseRun && (stored.State.Last is null || ReplacesPending(passed, pending, last)))
            return MovePending(facts, stored, pending, passed);
        if (isDue)
            return Skip(facts, stored, pending, now, SkipReasons.Redefined);

        DateTimeOffset firstSinceJoining = timetable.After(Times.Max(last, facts.Memory.Joined));
        return firstSinceJoining <= now
            ? Skip(facts, stored, firstSinceJoining, passed, SkipReasons.Redefined)
            : new(facts.Memory) { Write = stored.WithNext(timetable.After(Times.Max(now, last))) };
    }

    /// <summary>
    /// Whether a passed occurrence of the new timetable corresponds to the old timetable's pending occurrence, and
    /// not to the last one that was claimed or skipped.
    /// </summary>
    private static bool ReplacesPending(DateTimeOffset passed, DateTimeOffset pending, DateTimeOffset last)
    {
        bool isCloserToPending = pending - passed < passed - last;
        bool sharesDayOnlyWithPending = passed.Date == pending.Date && passed.Date != last.Date;
        return isCloserToPending || sharesDayOnlyWithPending;
    }

    private ScheduleDecision MovePending(
        ScheduleFacts facts, StoredSchedule stored, DateTimeOffset pending, DateTimeOffset target)
    {
        ScheduleDecision skipped = target > pending
            ? Skip(facts, stored, pending, target.AddTicks(-1), SkipReasons.Redefined)
            : DoNothing(facts);
        return skipped with { Write = (skipped.Write ?? stored).WithNext(target) };
    }

    /// <summary>Discards a trigger that was requested long before this instance started, unless it waits for a run.</summary>
    private ScheduleDecision? ExpireTrigger(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        if (facts.Keys.Trigger is not { } trigger || facts.Keys.Runs.Count > 0)
            return null;

        // A trigger without a time may be new, so it counts as old only if its timetable has been replaced too.
        DateTimeOffset requested = trigger.Time ?? (HasOwnTimetable(stored) ? facts.Now : stored.State.Next);
        bool hasSeenItArrive = facts.Memory.UntriggeredAt > 0;
        bool isRecent = Times.Min(agreed, facts.Memory.Joined) - requested < DeploymentMax;
        if (hasSeenItArrive || isRecent)
            return null;

        EtcdScheduleRun run = NewRun(requested, facts.Now) with
        {
            IsTriggered = true,
            Result = EtcdRunResult.Skipped,
            SkipReason = SkipReasons.Expired,
        };
        StoredSchedule recorded = stored.WithOutcome(run, timetable).Normalized();
        return new(facts.Memory) { Write = recorded, Outcomes = [run], TakesTrigger = true };
    }

    /// <summary>Corrects a next occurrence that a fast clock has set too late, or that is already claimed.</summary>
    private ScheduleDecision? CorrectNext(ScheduleFacts facts, StoredSchedule stored)
    {
        ScheduleState state = stored.State;
        DateTimeOffset? firstUnclaimed = state.Last is { } last ? timetable.Following(stored.Local(last, timetable)) : null;
        // A state that release 0.2.0 stored can have this in a time zone with negative daylight saving.
        bool isNextClaimed = state.Next <= state.Last;
        DateTimeOffset next = isNextClaimed
            ? firstUnclaimed!.Value
            : Times.Min(state.Next, Times.Max(timetable.After(facts.Now), firstUnclaimed));
        return next == state.Next ? null : new(facts.Memory) { Write = stored.WithNext(next) };
    }
}
