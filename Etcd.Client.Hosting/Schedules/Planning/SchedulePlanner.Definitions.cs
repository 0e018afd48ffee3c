namespace Etcd.Client.Hosting;

/// <summary>Where the state continues when this instance's timetable differs from the one that set it.</summary>
internal sealed partial class SchedulePlanner
{
    public const string Redefined = "redefined";

    // A schedule that is overdue or interrupted for longer was removed and has returned, so it owes no run.
    private static readonly TimeSpan DeploymentMax = TimeSpan.FromDays(7);

    private ScheduleDecision Redefine(ScheduleFacts facts, StoredSchedule old, DateTimeOffset agreed)
    {
        DateTimeOffset pending = timetable.Local(old.State.Next);
        bool isDue = pending <= facts.Now;
        if (isDue && agreed < pending)
            return new(facts.Memory);

        // The offsets are those of the old time zone.
        StoredSchedule stored = old with { State = old.State with { Schedule = timetable.Text }, Summary = old.Summary with { Last = null, Next = null } };
        if (facts.Keys.Runs.Count == 0 && stored.Unfinished.All(run => agreed - run.Started >= DeploymentMax))
            stored = Abandon(stored);
        // It became due during the deployment, and the old instances left it.
        if (isDue && pending >= facts.Memory.Joined)
            return new(facts.Memory) { Write = stored };

        DateTimeOffset now = timetable.Local(isDue ? agreed : facts.Now);
        if (now - pending >= DeploymentMax)
            return Skip(facts, stored, pending, now, Redefined);

        DateTimeOffset last = timetable.Local(old.State.Last ?? Times.Min(old.Summary.Since, now));
        DateTimeOffset passed = timetable.Latest(last, now);
        if (passed > last && now - passed < DeploymentMax && pending < timetable.After(now) && IsMoved(pending, passed, old.State.Last is null ? null : last))
        {
            ScheduleDecision before = passed > pending ? Skip(facts, stored, pending, passed.AddTicks(-1), Redefined) : new(facts.Memory);
            return before with { Write = (before.Write ?? stored).WithNext(passed) };
        }

        if (isDue)
            return Skip(facts, stored, pending, now, Redefined);
        DateTimeOffset firstAwaited = timetable.After(Times.Max(last, facts.Memory.Joined));
        return firstAwaited <= now
            ? Skip(facts, stored, firstAwaited, passed, Redefined)
            : new(facts.Memory) { Write = stored.WithNext(timetable.After(Times.Max(now, last))) };
    }

    // Only a trigger that has been waiting since before this instance started, and not for a run.
    private ScheduleDecision? ExpireTrigger(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        // One without a time may be new, so it expires only with a removed definition.
        DateTimeOffset requested = facts.Keys.Trigger?.Time ?? (stored.State.Schedule == timetable.Text ? facts.Now : stored.State.Next);
        if (facts.Keys is not { Trigger: not null, Runs.Count: 0 } || facts.Memory.UntriggeredAt > 0
            || Times.Min(agreed, facts.Memory.Joined) - requested < DeploymentMax)
        {
            return null;
        }

        EtcdScheduleRun run = NewRun(requested, facts.Now) with { IsTriggered = true, Result = EtcdRunResult.Skipped, SkipReason = "expired" };
        return new(facts.Memory) { Write = stored.WithOutcome(run, timetable).Normalized(), Outcomes = [run], TakesTrigger = true };
    }

    /// <summary>Whether a new time that has passed stands for the old timetable's pending occurrence, and not for its last one.</summary>
    private static bool IsMoved(DateTimeOffset pending, DateTimeOffset passed, DateTimeOffset? last) =>
        last is null || pending - passed < passed - last || (passed.Date == pending.Date && passed.Date != last.Value.Date);

    /// <summary>Ends the unfinished runs without repeating them.</summary>
    private StoredSchedule Abandon(StoredSchedule stored) => stored.Unfinished.Where(run => stored.OutcomeOf(run) is null).Aggregate(
        stored with { State = stored.State with { Running = [], Repeats = null } },
        (schedule, run) => schedule.WithOutcome(run with { Result = EtcdRunResult.Unknown }, timetable));

    // A fast clock may have set it too late. Version 0.2.0 may have set it to a claimed occurrence, in a zone with negative daylight saving.
    private ScheduleDecision? CorrectNext(ScheduleFacts facts, StoredSchedule stored)
    {
        ScheduleState state = stored.State;
        DateTimeOffset? unclaimed = state.Last is { } last ? timetable.Following(stored.Local(last, timetable)) : null;
        DateTimeOffset next = state.Next <= state.Last ? unclaimed!.Value : Times.Min(state.Next, Times.Max(timetable.After(facts.Now), unclaimed));
        return next == state.Next ? null : new(facts.Memory) { Write = stored.WithNext(next) };
    }
}
