namespace Etcd.Client;

/// <summary>The state of an election that Etcd.Client.Hosting runs.</summary>
public sealed class EtcdElectionStatus
{
    /// <summary>The election's name.</summary>
    public required string Name { get; init; }

    /// <summary>What the leader proclaims.</summary>
    public required string Leader { get; init; }

    /// <summary>Which services use this name without all declaring it shared; null if none do, or <c>NAME@hosted/</c> may not be read.</summary>
    public string? Clash { get; init; }
}
