namespace Etcd.Client.Hosting;

/// <summary>A group of partitions as seen by this instance. Registered as a keyed service, with the group's name as key. Safe for concurrent use.</summary>
public interface IEtcdPartitions
{
    /// <summary>The group's name, with <c>[service]</c> replaced.</summary>
    string Name { get; }

    /// <summary>The partitions that this instance owns and is not handing over, in order.</summary>
    IReadOnlyList<EtcdPartition> Owned { get; }

    /// <summary>Reads the owners of all partitions; null if no instance takes part.</summary>
    ValueTask<EtcdPartitionGroupStatus?> GetStatusAsync(CancellationToken cancellationToken = default);
}
