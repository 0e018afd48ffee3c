namespace Etcd.Client.Hosting;

/// <summary>What an instance does next: one transaction at most.</summary>
/// <param name="Memory">The memory for the next decision. It applies whether or not the transaction succeeds.</param>
internal sealed record ScheduleDecision(ScheduleMemory Memory)
{
    /// <summary>The new value of the instance's member key, which contains its vote on the time.</summary>
    public ScheduleMember? Vote { get; init; }

    /// <summary>What to store, provided that the state and the pause are unchanged.</summary>
    public StoredSchedule? Write { get; init; }

    /// <summary>The run to claim with that write.</summary>
    public EtcdScheduleRun? Claim { get; init; }

    /// <summary>Whether the write deletes the trigger, because it is claimed, expired or already handled.</summary>
    public bool TakesTrigger { get; init; }

    /// <summary>The outcomes to log and count after the write.</summary>
    public EtcdScheduleRun[] Outcomes { get; init; } = [];

    /// <summary>Whether the write recovers data that the store has lost.</summary>
    public bool IsRepair { get; init; }

    /// <summary>Whether the store has all of this instance's reports.</summary>
    public bool IsSettled { get; init; } = true;
}

/// <summary>
/// What an instance carries from one decision to the next, across sessions. Each TimeSpan is a point in its uptime.
/// </summary>
internal sealed record ScheduleMemory
{
    /// <summary>The schedule as last stored, merged with everything that the instance has seen before.</summary>
    public StoredSchedule? Known { get; init; }

    /// <summary>When the instance first took part in the schedule.</summary>
    public DateTimeOffset? Joined { get; init; }

    /// <summary>
    /// Occurrences up to this time, and triggers up to this revision, may have run while the instance was not watching.
    /// A restore may have erased their records.
    /// </summary>
    public (DateTimeOffset Time, long Revision) Unwatched { get; init; }

    /// <summary>When the instance last had to read the keys again, as after an outage.</summary>
    public TimeSpan? ReconnectedAt { get; init; }

    /// <summary>Since when the state has had a run without a key.</summary>
    public TimeSpan? OrphanedSince { get; init; }

    /// <summary>The version of the state key at the last decision.</summary>
    public long StateVersion { get; init; }

    /// <summary>The last revision at which no trigger was waiting.</summary>
    public long UntriggeredAt { get; init; }

    /// <summary>The last occurrence for which the instance was idle and on time.</summary>
    public DateTimeOffset? ReadyFor { get; init; }

    /// <summary>Since when the next occurrence has counted as missed.</summary>
    public TimeSpan? MissedSince { get; init; }

    /// <summary>Since when the instance has been leaving a run to one with fewer failures.</summary>
    public TimeSpan? YieldingSince { get; init; }

    /// <summary>A warning for the log and the health check, or null.</summary>
    public string? Concern { get; init; }

    /// <summary>Whether the instance cannot rule out that a run has been started before.</summary>
    /// <param name="run">The run.</param>
    /// <param name="triggerRevision">The revision of its trigger; 0 if that is unknown.</param>
    public bool MayHaveRun(EtcdScheduleRun run, long triggerRevision) =>
        run.IsTriggered ? triggerRevision <= Unwatched.Revision : run.Occurrence <= Unwatched.Time;
}
