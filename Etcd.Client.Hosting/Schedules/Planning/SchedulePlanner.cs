namespace Etcd.Client.Hosting;

/// <summary>
/// Makes all decisions of a schedule, as a pure function of its keys, the time and what the instance remembers.
/// Every write that moves the state past an occurrence either claims it or records it as skipped. Every write that
/// ends a claim either records its outcome or queues it for another instance.
/// </summary>
/// <remarks>
/// etcd has no clock that clients can read, so the instances vote: each writes its time into its member key, and an
/// occurrence is due once a majority has reached it. That time is called the agreed time.
/// </remarks>
internal sealed partial class SchedulePlanner(Timetable timetable, EtcdScheduleOptions options, ScheduleKeys keys)
{
    public ScheduleDecision Decide(ScheduleFacts facts)
    {
        ScheduleDecision reconciled = Reconcile(facts);
        if (!reconciled.IsSettled || !facts.MayWork)
            return reconciled;

        StoredSchedule stored = reconciled.Memory.Known!;
        facts = facts with { Memory = TrackReadiness(facts, reconciled.Memory, stored.State.Next) };
        if (NeedsVote(facts.Keys.Self, stored.State.Next, facts.Now))
            return new(facts.Memory) { Vote = new(options.Instance, timetable.Text, facts.Now, facts.Memory.Joined) };

        DateTimeOffset agreed = AgreedTime(facts.Keys.Members, facts.Now);
        string effective = EffectiveTimetable(facts.Keys.Members, stored);

        // The memory keeps this time only while the instance continues to yield.
        TimeSpan yieldingSince = facts.Memory.YieldingSince ?? facts.Uptime;
        facts = facts with { Memory = TrackMissed(facts, stored, agreed) };
        string? concern = FindConcern(facts, stored, effective, agreed);
        facts = facts with { Memory = facts.Memory with { Concern = concern, YieldingSince = null } };
        if (effective != timetable.Text)
            return DoNothing(facts);

        ScheduleDecision decision = ChooseWrite(facts, stored, agreed);
        return decision.Claim is not null && ShouldYield(facts, stored, yieldingSince)
            ? new(facts.Memory with { YieldingSince = yieldingSince })
            : decision;
    }

    private ScheduleDecision ChooseWrite(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        if (ExpireTrigger(facts, stored, agreed) is { } expiry)
            return expiry;
        if (!HasOwnTimetable(stored))
            return Redefine(facts, stored, agreed);
        return CorrectNext(facts, stored) ?? RecordCrash(facts, stored) ?? Advance(facts, stored, agreed);
    }

    private static ScheduleDecision DoNothing(ScheduleFacts facts) => new(facts.Memory);

    private bool HasOwnTimetable(StoredSchedule stored) => stored.State.Schedule == timetable.Text;

    /// <summary>Remembers whether this instance was ready in time for the next occurrence.</summary>
    private ScheduleMemory TrackReadiness(ScheduleFacts facts, ScheduleMemory memory, DateTimeOffset next)
    {
        // The member key was lost in an outage. The other voters may not be back yet, so the wait for them restarts.
        if (facts.Keys.Self is null)
            return memory with { MissedSince = null };

        bool isOnTime = facts.Now >= next && facts.Now - next <= options.MissedAfter;
        bool isIdle = facts.Jobs == 0 && facts.Keys.Runs.Count == 0;
        return isOnTime && isIdle ? memory with { ReadyFor = next } : memory;
    }

    private bool NeedsVote(ScheduleMember? self, DateTimeOffset next, DateTimeOffset now)
    {
        if (self is null)
            return true;
        bool wasClockSetBack = self.Reached > now;
        if (wasClockSetBack)
            return true;
        if (now < next)
            return false;

        // While an occurrence waits, the vote is refreshed, so that the agreed time shows how late it is.
        bool hasPassedOccurrence = self.Reached < next || timetable.After(self.Reached) <= now;
        bool isStale = now - self.Reached > options.MissedAfter / 2;
        return hasPassedOccurrence || isStale;
    }

    /// <summary>Returns the latest time that this instance and a majority of all instances have reached.</summary>
    private static DateTimeOffset AgreedTime(ScheduleMember[] members, DateTimeOffset now)
    {
        IEnumerable<DateTimeOffset> votes = members.Select(static member => member.Reached).OrderDescending();
        return Times.Min(now, votes.ElementAt(members.Length / 2));
    }

    /// <summary>
    /// Returns the stored timetable while any instance still has it, and otherwise that of the oldest instance.
    /// Following two timetables during a deployment would run the job at the times of both.
    /// </summary>
    private static string EffectiveTimetable(ScheduleMember[] members, StoredSchedule stored) =>
        members.FirstOrDefault(member => member.Schedule == stored.State.Schedule, members[0]).Schedule;

    private ScheduleMemory TrackMissed(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        bool isMissed = IsMissed(agreed - stored.State.Next, facts.Memory);
        return facts.Memory with { MissedSince = isMissed ? facts.Memory.MissedSince ?? facts.Uptime : null };
    }

    private bool IsMissed(TimeSpan lateness, ScheduleMemory memory)
    {
        // A dead instance keeps its vote until its lease expires. That wait must not make an occurrence missed.
        bool wasReady = memory.ReadyFor == memory.Known!.State.Next;
        TimeSpan allowance = wasReady ? 2 * options.TimeToLive : TimeSpan.Zero;
        return lateness - allowance > options.MissedAfter;
    }

    /// <summary>Returns the most important warning for the operator, or null if there is none.</summary>
    private string? FindConcern(ScheduleFacts facts, StoredSchedule stored, string effective, DateTimeOffset agreed)
    {
        if (effective != timetable.Text)
            return $"This instance has {timetable.Text}, but {effective} applies until the older instances have stopped.";

        bool isAboutToRedefine = !HasOwnTimetable(stored) && agreed >= Times.Min(facts.Now, stored.State.Next);
        return isAboutToRedefine ? null : FindTimingConcern(facts, stored, agreed);
    }

    private string? FindTimingConcern(ScheduleFacts facts, StoredSchedule stored, DateTimeOffset agreed)
    {
        ScheduleState state = stored.State;
        TimeSpan lateness = facts.Now - state.Next;
        bool lacksMajority = lateness - options.TimeToLive > options.MissedAfter && agreed < state.Next;
        bool waitsForRun = state.Running.Count > 0 && options.Overlap == EtcdOverlapPolicy.Wait;

        if (IsClaimedByFastClock(stored, facts.Now))
        {
            return "An occurrence in the future has been claimed. "
                + $"If this instance's clock is right, delete the key {keys.State}.";
        }

        if (lacksMajority)
            return "The next occurrence is overdue, but most instances have not reached it. Check their clocks and logs.";
        if (waitsForRun && lateness > options.MissedAfter)
            return "The next occurrence is overdue, because the previous run has not ended.";
        if (facts.Memory.MissedSince is not null)
        {
            return "Occurrences were missed. "
                + $"The policy applies after {options.TimeToLive}, unless other instances' clocks disagree.";
        }

        return HasOwnTimetable(stored) && HasOtherZoneRules(stored)
            ? $"The next occurrence was set with other rules for {timetable.Zone.Id}. "
                + "Give all instances the same time zone data."
            : null;
    }

    private bool IsClaimedByFastClock(StoredSchedule? stored, DateTimeOffset now) =>
        stored?.State.Last - now > options.MissedAfter;

    private bool HasOtherZoneRules(StoredSchedule stored) =>
        stored.Local(stored.State.Next, timetable).Offset != timetable.Local(stored.State.Next).Offset;
}
