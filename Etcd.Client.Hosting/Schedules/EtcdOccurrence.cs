namespace Etcd.Client.Hosting;

/// <summary>An occurrence of a schedule that this instance has claimed. For unit tests, see <see cref="EtcdWorkFakes"/>.</summary>
public sealed class EtcdOccurrence : EtcdClaim
{
    internal EtcdOccurrence(IClaim claim, string scheduleName, DateTimeOffset time, bool isTriggered, bool isRepeat, bool mayBeRepeat)
        : base(claim) => (ScheduleName, Time, IsTriggered, IsRepeat, MayBeRepeat) = (scheduleName, time, isTriggered, isRepeat, isRepeat || mayBeRepeat);

    /// <summary>The name of its schedule, for a job that several schedules run.</summary>
    public string ScheduleName { get; }

    /// <summary>
    /// When it was due, in the schedule's time zone; for a triggered run, when it was requested. Use it instead of the clock, and as an idempotency key.
    /// </summary>
    public DateTimeOffset Time { get; }

    /// <summary>Whether the run was triggered rather than scheduled.</summary>
    public bool IsTriggered { get; }

    /// <summary>Whether an earlier run for it was interrupted (see <see cref="EtcdInterruptionPolicy.RunAgain"/>), or a restore brought it back.</summary>
    public bool IsRepeat { get; }

    /// <summary>
    /// False only if this is certainly its first run. Besides <see cref="IsRepeat"/>, it is true if this instance has not been watching since before
    /// it was due: a restore may then have erased a run unnoticed. Check what has been done already, but do not just return.
    /// </summary>
    public bool MayBeRepeat { get; }
}
