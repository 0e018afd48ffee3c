using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>Counts corruption found in the store on disk, and its repairs. Thread-safe.</summary>
internal sealed class IntegrityMetrics
{
    /// <summary>The number of corruptions found since the start.</summary>
    public AtomicCounter Corruptions { get; } = new();

    /// <summary>Corruption repaired by rewriting what is in memory.</summary>
    public AtomicCounter RepairsFromMemory { get; } = new();

    /// <summary>How often the whole state was fetched from another member.</summary>
    public AtomicCounter RepairsFromMembers { get; } = new();

    /// <summary>Failed repairs.</summary>
    public AtomicCounter RepairFailures { get; } = new();
}
