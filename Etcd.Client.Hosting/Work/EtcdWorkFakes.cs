using System.Globalization;

namespace Etcd.Client.Hosting;

/// <summary>
/// Creates claims for unit tests of jobs and partition services, without a host or a cluster. On a test server, a claim's
/// <see cref="EtcdClaim.StillHeld"/> condition holds, unless the property was read after the lost token had fired.
/// </summary>
/// <example>
/// <code>
/// using var lost = new CancellationTokenSource();
/// Task running = new OutboxSender().RunAsync(EtcdWorkFakes.Partition(3, 64, lostToken: lost.Token), lost.Token);
/// </code>
/// </example>
public static class EtcdWorkFakes
{
    /// <summary>Creates a partition.</summary>
    /// <param name="index">Its position, from 0.</param>
    /// <param name="count">The number of partitions in its group.</param>
    /// <param name="name">Its name; null (the default) for its index.</param>
    /// <param name="fencingRevision">Its fencing token.</param>
    /// <param name="lostToken">Cancel it to lose the partition.</param>
    public static EtcdPartition Partition(int index, int count, string? name = null, long fencingRevision = 1, CancellationToken lostToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(index);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(index, count);
        return new(new Claim(PartitionKeys.Root, fencingRevision, lostToken), name ?? index.ToString(CultureInfo.InvariantCulture), index, count);
    }

    /// <summary>Creates an occurrence.</summary>
    /// <param name="time">When it was due.</param>
    /// <param name="isTriggered">Whether an operator requested it.</param>
    /// <param name="isRepeat">Whether it repeats an interrupted run.</param>
    /// <param name="fencingRevision">Its fencing token.</param>
    /// <param name="lostToken">Cancel it to lose the claim.</param>
    public static EtcdOccurrence Occurrence(
        DateTimeOffset time, bool isTriggered = false, bool isRepeat = false, long fencingRevision = 1, CancellationToken lostToken = default) =>
        new(new Claim(ScheduleKeys.Root, fencingRevision, lostToken), "", time, isTriggered, isRepeat, mayBeRepeat: false);

    /// <summary>Creates an occurrence of a named schedule.</summary>
    /// <param name="scheduleName">The schedule's name.</param>
    /// <param name="time">When it was due.</param>
    /// <param name="isTriggered">Whether an operator requested it.</param>
    /// <param name="isRepeat">Whether it repeats an interrupted run.</param>
    /// <param name="mayBeRepeat">Whether an earlier run cannot be ruled out.</param>
    /// <param name="fencingRevision">Its fencing token.</param>
    /// <param name="lostToken">Cancel it to lose the claim.</param>
    public static EtcdOccurrence OccurrenceOf(
        string scheduleName,
        DateTimeOffset time,
        bool isTriggered = false,
        bool isRepeat = false,
        bool mayBeRepeat = false,
        long fencingRevision = 1,
        CancellationToken lostToken = default)
    {
        ArgumentNullException.ThrowIfNull(scheduleName);
        return new(new Claim(ScheduleKeys.Root, fencingRevision, lostToken), scheduleName, time, isTriggered, isRepeat, mayBeRepeat);
    }

    // The conditions compare with -1. Create revisions are never negative, so the result does not depend on the server's keys.
    private sealed record Claim(EtcdKey Key, long FencingRevision, CancellationToken LostToken) : IClaim
    {
        public EtcdCompare StillHeld => IsLost ? EtcdCompare.CreateRevision(Key).EqualTo(-1) : EtcdCompare.CreateRevision(Key).NotEqualTo(-1);

        public bool IsLost => LostToken.IsCancellationRequested;
    }
}
