namespace Etcd.Client.Hosting;

/// <summary>
/// One instance's part of an even assignment that moves as few partitions as possible. Each instance computes its own from the same keys. Safety
/// does not depend on their agreeing.
/// </summary>
/// <param name="Quota">How many partitions it should own.</param>
/// <param name="Offered">The unowned partitions that it should claim.</param>
internal sealed record PartitionShare(int Quota, int[] Offered)
{
    /// <param name="self">This instance, which is a member.</param>
    /// <param name="members">All instances, oldest first.</param>
    /// <param name="owners">The owner of each partition, which need not be a member; null if it has none.</param>
    public static PartitionShare Of(EtcdLeaseId self, EtcdLeaseId[] members, EtcdLeaseId?[] owners)
    {
        var owned = owners.OfType<EtcdLeaseId>().CountBy(static owner => owner).ToDictionary();
        (int even, int remainder) = Math.DivRem(owners.Length, members.Length);
        // The remainder stays with those that have it. How far above the even share they are must not count, because that changes while they hand
        // over, and the quotas would change with it.
        HashSet<EtcdLeaseId> larger = [.. members.OrderByDescending(member => owned.GetValueOrDefault(member) > even).Take(remainder)];

        int offeredToOlder = members.TakeWhile(member => member != self).Sum(Missing);
        IEnumerable<int> unowned = Enumerable.Range(0, owners.Length).Where(index => owners[index] is null);
        return new(QuotaOf(self), [.. unowned.Skip(offeredToOlder).Take(Missing(self))]);

        int QuotaOf(EtcdLeaseId member) => larger.Contains(member) ? even + 1 : even;

        int Missing(EtcdLeaseId member) => Math.Max(0, QuotaOf(member) - owned.GetValueOrDefault(member));
    }
}
