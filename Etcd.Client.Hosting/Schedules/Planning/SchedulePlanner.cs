namespace Etcd.Client.Hosting;

/// <summary>
/// Makes all decisions of a schedule, as a pure function of its keys, the time and what the instance remembers. Every write that moves the state past
/// an occurrence claims it or records it as skipped, and every write that ends a claim records its outcome or passes it on.
/// etcd has no clock that clients can read, so the instances vote: an occurrence is due once most of them have written that they reached it.
/// </summary>
internal sealed partial class SchedulePlanner(Timetable timetable, EtcdScheduleOptions options, ScheduleKeys keys)
{
    public ScheduleDecision Decide(ScheduleFacts facts)
    {
        ScheduleDecision settling = Settle(facts);
        if (!settling.IsSettled || !facts.MayWork)
            return settling;

        (ScheduleMemory memory, StoredSchedule stored) = (settling.Memory, settling.Memory.Known!);
        (DateTimeOffset now, DateTimeOffset next, ScheduleMember[] members) = (facts.Now, stored.State.Next, facts.Keys.Members);
        // After an outage, the other voters may not be back yet.
        if (facts.Keys.Self is null)
            memory = memory with { MissedSince = null };
        else if (now >= next && now - next <= options.MissedAfter && facts.Jobs == 0 && facts.Keys.Runs.Count == 0)
            memory = memory with { Awaited = next };
        if (NeedsVote(facts.Keys.Self, next, now))
            return new(memory) { Vote = new(options.Instance, timetable.Text, now, memory.Joined) };

        DateTimeOffset agreed = AgreedTime(members, now);
        // During a deployment, the timetable in effect applies while any instance has it. Following both would run the job at the times of both.
        string ruling = members.FirstOrDefault(member => member.Schedule == stored.State.Schedule, members[0]).Schedule;
        memory = memory with { MissedSince = IsMissed(agreed - next, memory) ? memory.MissedSince ?? facts.Uptime : null };
        facts = facts with { Memory = memory with { Concern = FindConcern(memory, members, ruling, agreed, now), YieldingSince = null } };
        if (ruling != timetable.Text)
            return new(facts.Memory);
        if (ExpireTrigger(facts, stored, agreed) is { } expiry)
            return expiry;
        if (stored.State.Schedule != timetable.Text)
            return Redefine(facts, stored, agreed);

        ScheduleDecision decision = CorrectNext(facts, stored) ?? RecordCrash(facts, stored) ?? Advance(facts, stored, agreed);
        return decision.Claim is null ? decision : YieldIfFailing(facts, stored, memory.YieldingSince ?? facts.Uptime) ?? decision;
    }

    /// <summary>The latest time that this instance and more than half of all have reached.</summary>
    private static DateTimeOffset AgreedTime(ScheduleMember[] members, DateTimeOffset now) =>
        Times.Min(now, members.Select(static member => member.Reached).OrderDescending().ElementAt(members.Length / 2));

    // While an occurrence waits, the vote is kept fresh, so that its lateness and any later occurrences show. A clock that was set back withdraws it.
    private bool NeedsVote(ScheduleMember? self, DateTimeOffset next, DateTimeOffset now) => self is not { Reached: var reached } || reached > now
        || (now >= next && (reached < next || timetable.After(reached) <= now || now - reached > options.MissedAfter / 2));

    // A dead instance keeps its vote until its lease expires. Waiting for that must not make an occurrence count as missed.
    private bool IsMissed(TimeSpan lateness, ScheduleMemory memory) =>
        lateness - (memory.Awaited == memory.Known!.State.Next ? 2 * options.TimeToLive : default) > options.MissedAfter;

    private string? FindConcern(ScheduleMemory memory, ScheduleMember[] members, string ruling, DateTimeOffset agreed, DateTimeOffset now)
    {
        ScheduleState state = memory.Known!.State;
        if (memory.Known.IsPaused && members.FirstOrDefault(static member => member.Version == 0) is { } outdated)
            return $"It is paused, but {outdated.Instance} runs version 0.2.0 and ignores that.";
        if (ruling != timetable.Text)
            return $"This instance has {timetable.Text}, but {ruling} applies until the older instances have stopped.";
        if (state.Schedule != timetable.Text && agreed >= Times.Min(now, state.Next))
            return null;
        if (state.Last - now > options.MissedAfter)
            return $"An occurrence in the future has been claimed. If this instance's clock is right, delete the key {keys.State}.";
        if (now - state.Next - options.TimeToLive > options.MissedAfter && agreed < state.Next)
            return "The next occurrence is overdue, but most instances have not reached it. Check their clocks and logs.";
        if (state.Running.Count > 0 && now - state.Next > options.MissedAfter && options.Overlap == EtcdOverlapPolicy.Wait)
            return "The next occurrence is overdue, because the previous run has not ended.";
        if (memory.MissedSince is not null)
            return $"Occurrences were missed. The policy applies after {options.TimeToLive}, unless other instances' clocks disagree.";
        if (state.Schedule == timetable.Text && memory.Known.Local(state.Next, timetable).Offset != timetable.Local(state.Next).Offset)
            return $"The next occurrence was set with other rules for {timetable.Zone.Id}. Give all instances the same time zone data.";
        return null;
    }
}
