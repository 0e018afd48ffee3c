namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>What a member is doing when the power fails.</summary>
public enum Phase
{
    FirstStart,
    Writes,
    Checkpoint,
    Compaction,
    SnapshotTransfer,
    Join,
    Recover,
    Archive,
    RestartAfterKill,
}
