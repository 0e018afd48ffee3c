namespace Etcd.Client.Hosting;

/// <summary>An occurrence of a schedule that this instance has claimed. For unit tests, see <see cref="EtcdWorkFakes"/>.</summary>
public sealed class EtcdOccurrence : EtcdClaim
{
    internal EtcdOccurrence(IClaim claim, string scheduleName, DateTimeOffset time, bool isTriggered, bool isRepeat, bool mayBeRepeat)
        : base(claim) => (ScheduleName, Time, IsTriggered, IsRepeat, MayBeRepeat) = (scheduleName, time, isTriggered, isRepeat, isRepeat || mayBeRepeat);

    /// <summary>The name of its schedule, for a job that several schedules run.</summary>
    public string ScheduleName { get; }

    /// <summary>
    /// When the occurrence was due, in the schedule's time zone; for a triggered run, when it was requested. Use this time instead
    /// of the clock, and as an idempotency key.
    /// </summary>
    public DateTimeOffset Time { get; }

    /// <summary>Whether the run was triggered rather than scheduled.</summary>
    public bool IsTriggered { get; }

    /// <summary>
    /// Whether this run repeats an earlier one, either because that run was interrupted (see
    /// <see cref="EtcdInterruptionPolicy.RunAgain"/>) or because a restore brought the occurrence back.
    /// </summary>
    public bool IsRepeat { get; }

    /// <summary>
    /// Whether the job may have run for this occurrence before. It is true if <see cref="IsRepeat"/> is, and also if this instance
    /// has not been watching the schedule since before the occurrence was due, because a restore may then have erased a run
    /// unnoticed. If it is true, check which work is already done instead of returning immediately.
    /// </summary>
    public bool MayBeRepeat { get; }
}
