namespace Etcd.Client.Hosting;

/// <summary>
/// One instance's share of an even assignment that moves as few partitions as possible. Each instance computes its own share
/// from the same keys. Safety does not depend on the instances agreeing.
/// </summary>
/// <param name="Quota">How many partitions the instance should own.</param>
/// <param name="Offered">The unowned partitions that the instance should claim.</param>
internal sealed record PartitionAssignment(int Quota, int[] Offered)
{
    /// <param name="self">This instance, which is a member.</param>
    /// <param name="members">All instances, oldest first.</param>
    /// <param name="owners">The owner of each partition, which need not be a member; null if it has none.</param>
    public static PartitionAssignment Of(EtcdLeaseId self, EtcdLeaseId[] members, EtcdLeaseId?[] owners)
    {
        var owned = owners.OfType<EtcdLeaseId>().CountBy(static owner => owner).ToDictionary();
        (int even, int remainder) = Math.DivRem(owners.Length, members.Length);
        // The remainder stays with the instances that already own more than the even share. How much more they own must not matter:
        // that number changes during a handover, and the quotas would change with it.
        HashSet<EtcdLeaseId> larger = [.. members.OrderByDescending(member => owned.GetValueOrDefault(member) > even).Take(remainder)];

        int offeredToOlder = members.TakeWhile(member => member != self).Sum(Missing);
        IEnumerable<int> unowned = Enumerable.Range(0, owners.Length).Where(index => owners[index] is null);
        return new(QuotaOf(self), [.. unowned.Skip(offeredToOlder).Take(Missing(self))]);

        int QuotaOf(EtcdLeaseId member) => larger.Contains(member) ? even + 1 : even;

        int Missing(EtcdLeaseId member) => Math.Max(0, QuotaOf(member) - owned.GetValueOrDefault(member));
    }
}
