namespace Etcd.Client.Hosting;

/// <summary>Which run starts next, and which occurrences are skipped.</summary>
internal sealed partial class SchedulePlanner
{
    // Bounds the runs that a hung job piles up, and with them the state's size.
    private const int OverlappingRunsMax = 32;

    // A run that a fast clock dates further ahead would stay the newest in the history.
    private static readonly TimeSpan TriggerAheadMax = TimeSpan.FromMinutes(1);

    private int RunsMax => options.Overlap == EtcdOverlapPolicy.Allow ? OverlappingRunsMax : 1;

    private ScheduleDecision Advance(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        bool isBusy = facts.Keys.Runs.Count >= RunsMax;
        bool mayStart = !isBusy && facts.Jobs < RunsMax;
        if (mayStart && !stored.IsPaused && stored.State.Repeats is [var repeat, .. var later])
        {
            // Attempts are ordered by their start, whatever the clocks say.
            EtcdScheduleRun again = NewRun(repeat.Occurrence, Times.Max(facts.Now, repeat.Started.AddTicks(1)));
            return new(facts.Memory)
            {
                Write = stored with { State = stored.State with { Repeats = later } },
                Claim = again with { IsTriggered = repeat.IsTriggered, IsRepeat = repeat.IsRepeat },
            };
        }

        bool isTriggered = mayStart && facts.Keys.Trigger is not null;
        // To a fast clock, the future looks missed. So a missed occurrence waits for a TTL, in which instances that restart or reconnect can outvote it.
        bool isDue = facts.Memory.MissedSince is { } since ? facts.Uptime - since >= options.TimeToLive : stored.State.Next <= agreed;
        // A waiting occurrence lets a trigger go first, or a job that is always behind would starve it.
        if (isDue && !(isTriggered && options.Overlap == EtcdOverlapPolicy.Wait))
            return TakeOccurrence(facts, stored, agreed, isBusy, mayStart);
        return isTriggered ? TakeTrigger(facts, stored) : new(facts.Memory);
    }

    private ScheduleDecision TakeTrigger(ScheduleFacts facts, StoredSchedule stored)
    {
        DateTimeOffset time = facts.Keys.Trigger?.Time is { } requested && requested - facts.Now <= TriggerAheadMax ? requested : facts.Now;
        EtcdScheduleRun run = NewRun(time, facts.Now) with { IsTriggered = true, IsRepeat = facts.Keys.Trigger is { IsRestored: true } };
        // The time identifies the run, and a clock can be coarse.
        while (stored.History.Concat(stored.Unfinished).Any(other => StoredSchedule.IsSameOccurrence(other, run)))
            run = run with { Occurrence = run.Occurrence.AddTicks(1) };
        return new(facts.Memory) { Write = stored, Claim = run, TakesTrigger = true };
    }

    private ScheduleDecision TakeOccurrence(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed, bool isBusy, bool mayStart)
    {
        DateTimeOffset first = stored.Local(stored.State.Next, timetable);
        DateTimeOffset latest = timetable.Latest(first, agreed);
        if (stored.IsPaused)
            return Skip(facts, stored, first, latest, "paused");
        if (stored.Pause?.Ended >= first)
            return Skip(facts, stored, first, timetable.Latest(first, Times.Min(agreed, stored.Pause.Ended)), "paused");
        if (isBusy && options.Overlap != EtcdOverlapPolicy.Wait)
            return Skip(facts, stored, first, latest, "overlap");
        if (options.Missed == EtcdMissedPolicy.Skip && IsMissed(agreed - latest, facts.Memory))
            return Skip(facts, stored, first, latest, "missed");
        if (!mayStart)
            return new(facts.Memory);
        ScheduleDecision earlier = latest == first ? new(facts.Memory) : Skip(facts, stored, first, timetable.Latest(first, latest.AddTicks(-1)), "missed");
        return earlier with { Write = (earlier.Write ?? stored).Past(latest, timetable), Claim = NewRun(latest, facts.Now) };
    }

    private ScheduleDecision Skip(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset first, DateTimeOffset last, string reason)
    {
        // What was due before a restore may have run.
        bool isUnknown = first <= stored.Summary.Restored;
        DateTimeOffset until = isUnknown && stored.Summary.Restored < last ? timetable.Latest(first, stored.Summary.Restored.Value) : last;
        EtcdScheduleRun span = NewSpan(first, until, isUnknown ? Restored : reason, facts.Now);
        stored = stored.WithSpan(span).Past(until, timetable).Normalized();
        ScheduleDecision rest = timetable.Following(until) is var next && next <= last
            ? Skip(facts, stored, next, last, reason)
            : new(facts.Memory) { Write = stored };
        return rest with { Outcomes = [span, .. rest.Outcomes] };
    }

    // Only for a while, because the better instance may be dead or stuck.
    private ScheduleDecision? YieldIfFailing(ScheduleFacts facts, StoredSchedule stored, TimeSpan since)
    {
        int penalty = stored.PenaltyOf(options.Instance, facts.Memory.Joined);
        bool hasBetter = facts.Keys.Members.Any(member => member.Schedule == timetable.Text && stored.PenaltyOf(member.Instance, member.Joined) < penalty);
        TimeSpan waited = facts.Uptime - since;
        return hasBetter && waited < options.TimeToLive && waited < options.MissedAfter / 2 ? new(facts.Memory with { YieldingSince = since }) : null;
    }

    private EtcdScheduleRun NewRun(DateTimeOffset occurrence, DateTimeOffset now) => new(occurrence.ToUniversalTime(), options.Instance, now);

    private EtcdScheduleRun NewSpan(DateTimeOffset first, DateTimeOffset last, string reason, DateTimeOffset now) => NewRun(first, now) with
    {
        Result = reason == Restored ? EtcdRunResult.Unknown : EtcdRunResult.Skipped,
        SkippedUntil = last.ToUniversalTime(),
        SkipReason = reason,
    };
}
