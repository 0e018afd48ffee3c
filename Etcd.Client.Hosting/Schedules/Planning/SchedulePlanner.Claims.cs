namespace Etcd.Client.Hosting;

/// <summary>Decides which run starts next, and which occurrences are skipped.</summary>
internal sealed partial class SchedulePlanner
{
    // Limits the runs that pile up behind a hung job, and with them the size of the state.
    private const int OverlappingRunsMax = 32;

    // A trigger that a fast clock dated further ahead than this would remain the newest entry of the history.
    private static readonly TimeSpan TriggerAheadMax = TimeSpan.FromMinutes(1);

    private int RunsMax => options.Overlap == EtcdOverlapPolicy.Allow ? OverlappingRunsMax : 1;

    /// <summary>Takes the first that applies: a repeat, a due occurrence, or a trigger.</summary>
    private ScheduleDecision Advance(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        if (MayStart(facts) && !stored.IsPaused && stored.State.Repeats is [var repeat, .. var remaining])
            return ClaimRepeat(facts, stored, repeat, remaining);

        bool canTakeTrigger = MayStart(facts) && facts.Keys.Trigger is not null;
        // Under the Wait policy a trigger goes first. Otherwise a job that is always behind would starve it.
        bool isTriggerFirst = canTakeTrigger && options.Overlap == EtcdOverlapPolicy.Wait;
        if (IsOccurrenceDue(facts, stored, agreed) && !isTriggerFirst)
            return TakeOccurrence(facts, stored, agreed);
        return canTakeTrigger ? ClaimTrigger(facts, stored) : DoNothing(facts);
    }

    private bool IsAtRunLimit(ScheduleFacts facts) => facts.Keys.Runs.Count >= RunsMax;

    private bool MayStart(ScheduleFacts facts) => !IsAtRunLimit(facts) && facts.Jobs < RunsMax;

    // To a fast clock, future occurrences look missed. A missed occurrence therefore waits for one TTL, during which
    // instances that restart or reconnect can outvote that clock.
    private bool IsOccurrenceDue(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed) =>
        facts.Memory.MissedSince is { } missedSince
            ? facts.Uptime - missedSince >= options.TimeToLive
            : stored.State.Next <= agreed;

    private ScheduleDecision ClaimRepeat(
        ScheduleFacts facts, StoredSchedule stored, EtcdScheduleRun repeat, EtcdScheduleRun[] remaining)
    {
        // Attempts are ordered by their start time, so this one must start after the last even if clocks differ.
        EtcdScheduleRun run = NewRun(repeat.Occurrence, Times.Max(facts.Now, repeat.Started.AddTicks(1)));
        return new(facts.Memory)
        {
            Write = stored with { State = stored.State with { Repeats = remaining } },
            Claim = run with { IsTriggered = repeat.IsTriggered, IsRepeat = repeat.IsRepeat },
        };
    }

    private ScheduleDecision ClaimTrigger(ScheduleFacts facts, StoredSchedule stored)
    {
        DateTimeOffset requested = facts.Keys.Trigger?.Time ?? facts.Now;
        DateTimeOffset time = requested - facts.Now <= TriggerAheadMax ? requested : facts.Now;
        bool isRestored = facts.Keys.Trigger is { IsRestored: true };
        EtcdScheduleRun run = NewRun(time, facts.Now) with { IsTriggered = true, IsRepeat = isRestored };

        // The time identifies the run, and a coarse clock can give two triggers the same time.
        while (stored.History.Concat(stored.Unfinished).Any(other => StoredSchedule.IsSameOccurrence(other, run)))
            run = run with { Occurrence = run.Occurrence.AddTicks(1) };
        return new(facts.Memory) { Write = stored, Claim = run, TakesTrigger = true };
    }

    /// <summary>Skips the occurrences that are due, or claims the latest of them.</summary>
    private ScheduleDecision TakeOccurrence(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        DateTimeOffset first = stored.Local(stored.State.Next, timetable);
        DateTimeOffset latest = timetable.Latest(first, agreed);
        if (stored.IsPaused)
            return Skip(facts, stored, first, latest, SkipReasons.Paused);
        if (stored.Pause?.Ended >= first)
        {
            DateTimeOffset lastPaused = timetable.Latest(first, Times.Min(agreed, stored.Pause.Ended));
            return Skip(facts, stored, first, lastPaused, SkipReasons.Paused);
        }

        if (IsAtRunLimit(facts) && options.Overlap != EtcdOverlapPolicy.Wait)
            return Skip(facts, stored, first, latest, SkipReasons.Overlap);
        if (options.Missed == EtcdMissedPolicy.Skip && IsMissed(agreed - latest, facts.Memory))
            return Skip(facts, stored, first, latest, SkipReasons.Missed);
        return MayStart(facts) ? ClaimLatest(facts, stored, first, latest) : DoNothing(facts);
    }

    /// <summary>Claims the latest due occurrence, and records the earlier ones as missed.</summary>
    private ScheduleDecision ClaimLatest(
        ScheduleFacts facts, StoredSchedule stored, DateTimeOffset first, DateTimeOffset latest)
    {
        ScheduleDecision skipped = latest == first
            ? DoNothing(facts)
            : Skip(facts, stored, first, timetable.Latest(first, latest.AddTicks(-1)), SkipReasons.Missed);
        StoredSchedule advanced = (skipped.Write ?? stored).AdvancedPast(latest, timetable);
        return skipped with { Write = advanced, Claim = NewRun(latest, facts.Now) };
    }

    /// <summary>
    /// Records a range of occurrences as skipped. Those that were due before a restore may have run, so they get a
    /// span of their own with an unknown result.
    /// </summary>
    private ScheduleDecision Skip(
        ScheduleFacts facts, StoredSchedule stored, DateTimeOffset first, DateTimeOffset last, string reason)
    {
        DateTimeOffset? restored = stored.Summary.Restored;
        bool startsBeforeRestore = first <= restored;
        DateTimeOffset until = startsBeforeRestore && restored < last ? timetable.Latest(first, restored.Value) : last;
        EtcdScheduleRun span = NewSpan(first, until, startsBeforeRestore ? SkipReasons.Restored : reason, facts.Now);
        stored = stored.WithSpan(span).AdvancedPast(until, timetable).Normalized();

        DateTimeOffset next = timetable.Following(until);
        ScheduleDecision rest = next <= last
            ? Skip(facts, stored, next, last, reason)
            : new(facts.Memory) { Write = stored };
        return rest with { Outcomes = [span, .. rest.Outcomes] };
    }

    /// <summary>
    /// Whether to leave a run to an instance with fewer failures. The wait is limited, because that instance may be
    /// dead or stuck.
    /// </summary>
    private bool ShouldYield(ScheduleFacts facts, StoredSchedule stored, TimeSpan yieldingSince)
    {
        int penalty = stored.PenaltyOf(options.Instance, facts.Memory.Joined);
        bool hasHealthierInstance = facts.Keys.Members.Any(member =>
            member.Schedule == timetable.Text && stored.PenaltyOf(member.Instance, member.Joined) < penalty);
        TimeSpan waited = facts.Uptime - yieldingSince;
        return hasHealthierInstance && waited < options.TimeToLive && waited < options.MissedAfter / 2;
    }

    private EtcdScheduleRun NewRun(DateTimeOffset occurrence, DateTimeOffset now) =>
        new(occurrence.ToUniversalTime(), options.Instance, now);

    /// <summary>Creates a span: one history entry for consecutive occurrences that were not run.</summary>
    private EtcdScheduleRun NewSpan(DateTimeOffset first, DateTimeOffset last, string reason, DateTimeOffset now) =>
        NewRun(first, now) with
        {
            Result = reason == SkipReasons.Restored ? EtcdRunResult.Unknown : EtcdRunResult.Skipped,
            SkippedUntil = last.ToUniversalTime(),
            SkipReason = reason,
        };
}
