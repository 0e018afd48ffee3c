namespace Etcd.Client.Hosting;

/// <summary>An occurrence of a schedule that this instance has claimed. For unit tests, see <see cref="EtcdWorkFakes"/>.</summary>
public sealed class EtcdOccurrence : EtcdClaim
{
    internal EtcdOccurrence(IClaim claim, DateTimeOffset time, bool isTriggered, bool isRepeat)
        : base(claim) => (Time, IsTriggered, IsRepeat) = (time, isTriggered, isRepeat);

    /// <summary>
    /// When it was due, in the schedule's time zone; for a triggered run, when it was claimed. Use it instead of the clock, and as an idempotency key.
    /// </summary>
    public DateTimeOffset Time { get; }

    /// <summary>Whether the run was triggered rather than scheduled.</summary>
    public bool IsTriggered { get; }

    /// <summary>Whether an earlier run for it was interrupted; see <see cref="EtcdInterruptionPolicy.RunAgain"/>.</summary>
    public bool IsRepeat { get; }
}
