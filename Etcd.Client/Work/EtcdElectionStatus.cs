namespace Etcd.Client;

/// <summary>The state of an election that Etcd.Client.Hosting runs.</summary>
public sealed class EtcdElectionStatus
{
    /// <summary>The election's name.</summary>
    public required string Name { get; init; }

    /// <summary>What the leader proclaims.</summary>
    public required string Leader { get; init; }

    /// <summary>
    /// Describes the services that use this name without all of them declaring it shared. Null if there is no such clash, or if the
    /// user may not read <c>NAME@hosted/</c>.
    /// </summary>
    public string? Clash { get; init; }
}
