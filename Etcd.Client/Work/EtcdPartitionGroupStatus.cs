namespace Etcd.Client;

/// <summary>Who owns the partitions of a group, at one revision.</summary>
public sealed class EtcdPartitionGroupStatus
{
    /// <summary>The group's name.</summary>
    public required string Name { get; init; }

    /// <summary>The instances that share the partitions, oldest first.</summary>
    public IReadOnlyList<string> Instances { get; init; } = [];

    /// <summary>
    /// Describes the services that use this name without all of them declaring it shared; null if there is no such clash.
    /// </summary>
    public string? Clash { get; init; }

    /// <summary>All partitions, in order.</summary>
    public IReadOnlyList<EtcdPartitionStatus> Partitions { get; init; } = [];
}

/// <summary>A partition and its owner.</summary>
public sealed class EtcdPartitionStatus
{
    /// <summary>The partition's name or number.</summary>
    public required string Name { get; init; }

    /// <summary>The instance that owns it; null if none does.</summary>
    public string? Owner { get; init; }

    /// <summary>The owner's fencing token; 0 if there is no owner.</summary>
    public long FencingRevision { get; init; }

    /// <summary>What is wrong, such as a service that fails or does not stop; null if nothing is.</summary>
    public string? Problem { get; init; }
}
