namespace Etcd.Client.Hosting;

/// <summary>What an instance does next: one transaction at most.</summary>
/// <param name="Memory">For the next decision, whether or not the transaction succeeds.</param>
internal sealed record ScheduleDecision(ScheduleMemory Memory)
{
    /// <summary>Its new member key.</summary>
    public ScheduleMember? Vote { get; init; }

    /// <summary>What to store, provided that the state and the pause are unchanged.</summary>
    public StoredSchedule? Write { get; init; }

    /// <summary>The run to claim with that write.</summary>
    public EtcdScheduleRun? Claim { get; init; }

    /// <summary>Whether the trigger is answered, by this claim or before a restore.</summary>
    public bool TakesTrigger { get; init; }

    /// <summary>The outcomes to log and count after the write.</summary>
    public EtcdScheduleRun[] Outcomes { get; init; } = [];

    /// <summary>Whether the write puts back what the store has lost.</summary>
    public bool IsRepair { get; init; }

    /// <summary>Whether the store has all of this instance's reports.</summary>
    public bool IsSettled { get; init; } = true;
}

/// <summary>What a process carries from one decision to the next, across its sessions. The spans are uptimes.</summary>
internal sealed record ScheduleMemory
{
    /// <summary>All that it has seen stored, and what follows from that.</summary>
    public StoredSchedule? Known { get; init; }

    /// <summary>Results of version 0.2.0 that it has seen only in the state. A history that lacks them has not been restored.</summary>
    public EtcdScheduleRun[] Uncopied { get; init; } = [];

    /// <summary>When it first took part.</summary>
    public DateTimeOffset? Joined { get; init; }

    /// <summary>Occurrences and triggers up to here may have run while it was not watching, and a restore may have erased that.</summary>
    public (DateTimeOffset Time, long Revision) Unwatched { get; init; }

    public TimeSpan? ReconnectedAt { get; init; }

    /// <summary>Since when the state has had a run without a key.</summary>
    public TimeSpan? OrphanedSince { get; init; }

    public long StateVersion { get; init; }

    /// <summary>The last revision at which no trigger was waiting.</summary>
    public long UntriggeredAt { get; init; }

    /// <summary>The occurrence that it was ready for in time.</summary>
    public DateTimeOffset? Awaited { get; init; }

    public TimeSpan? MissedSince { get; init; }

    /// <summary>Since when it leaves a run to an instance with fewer failures.</summary>
    public TimeSpan? YieldingSince { get; init; }

    /// <summary>What to tell the operator.</summary>
    public string? Concern { get; init; }

    /// <summary>Whether it cannot rule out that a run has started before.</summary>
    /// <param name="run">The run.</param>
    /// <param name="triggerRevision">The revision of its trigger; 0 if that is unknown.</param>
    public bool MayHaveRun(EtcdScheduleRun run, long triggerRevision) =>
        run.IsTriggered ? triggerRevision <= Unwatched.Revision : run.Occurrence <= Unwatched.Time;
}
