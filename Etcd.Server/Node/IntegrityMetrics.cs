namespace Etcd.Server.Node;

/// <summary>Counts corruption found in the store on disk, and its repairs. Thread-safe.</summary>
internal sealed class IntegrityMetrics
{
    private long _corruptions;
    private long _repairsFromMemory;
    private long _repairsFromMembers;
    private long _repairFailures;

    /// <summary>The number of corruptions found since the start.</summary>
    public long Corruptions => Volatile.Read(ref _corruptions);

    /// <summary>Corruption repaired by rewriting what is in memory.</summary>
    public long RepairsFromMemory => Volatile.Read(ref _repairsFromMemory);

    /// <summary>How often the whole state was fetched from another member.</summary>
    public long RepairsFromMembers => Volatile.Read(ref _repairsFromMembers);

    /// <summary>Failed repairs.</summary>
    public long RepairFailures => Volatile.Read(ref _repairFailures);

    internal void CountCorruption() => Interlocked.Increment(ref _corruptions);

    internal void CountRepairFromMemory() => Interlocked.Increment(ref _repairsFromMemory);

    internal void CountRepairFromMember() => Interlocked.Increment(ref _repairsFromMembers);

    internal void CountRepairFailure() => Interlocked.Increment(ref _repairFailures);
}
