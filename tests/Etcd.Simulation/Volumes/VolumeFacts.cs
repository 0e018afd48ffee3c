using Etcd.Server.Primitives;

namespace Etcd.Simulation.Volumes;

/// <summary>What the checker knows of a volume. It is copied with the volume's image, and no member can read it.</summary>
internal sealed record VolumeFacts
{
    public CommittedLog Log { get; init; } = CommittedLog.Empty;

    /// <summary>None until a member has started on it.</summary>
    public MemberId Member { get; init; }

    public bool IsRolledBack { get; init; }

    public bool IsCopy { get; init; }

    /// <summary>Whether it comes from a second deployment. Its member may do anything, except harm the others.</summary>
    public bool IsStray { get; init; }

    /// <summary>Whether an operator has restored a snapshot to it.</summary>
    public bool IsRestored { get; init; }

    /// <summary>Whether a process has withdrawn from it with good reason.</summary>
    public bool IsCondemned { get; init; }

    /// <summary>Whether a process has waited with it, with good reason.</summary>
    public bool HasWaited { get; init; }

    /// <summary>The proof that every later process must act on; null for none.</summary>
    public string? Proof { get; init; }
}
