namespace Etcd.Client;

/// <summary>
/// The keys of a group of partitions. All are on the lease of the instance that wrote them.
/// <code language="text">
/// partitions/outbox/64/members/694d77aa9e38260f   {"instance":"host/17","version":1,"service":"Orders","isShared":false}
/// partitions/outbox/64/owners/0                   {"instance":"host/17"}
/// </code>
/// </summary>
/// <param name="group">The group's name.</param>
/// <param name="set">Identifies the partitions: their count, or "named-" and a hash. Only one set of a group has keys at a time.</param>
internal sealed class PartitionKeys(string group, string set)
{
    public const string Root = "partitions/";
    public const int PartitionsMax = 4096;

    public string Set { get; } = $"{Of(group)}{set}/";

    public string Members => $"{Set}members/";

    public static string Of(string group) => $"{Root}{WorkNames.Escape(group)}/";

    public EtcdKey Member(EtcdLeaseId lease) => $"{Members}{lease}";

    public EtcdKey Owner(string partition) => $"{Set}owners/{partition}";
}

/// <summary>The value of a member key.</summary>
/// <param name="Instance">The instance's name.</param>
/// <param name="Names">The partitions, unless they are numbered.</param>
internal sealed record PartitionMember(string Instance, IReadOnlyList<string>? Names = null) : WorkMember;

/// <summary>The value of an owner key.</summary>
/// <param name="Instance">The instance's name.</param>
/// <param name="Problem">Why the partition's work is not being done.</param>
internal sealed record PartitionOwner(string Instance, string? Problem = null);
