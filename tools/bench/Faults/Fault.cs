using Etcd.Bench.Faults.Injection;

namespace Etcd.Bench.Faults;

/// <summary>A row of the report: a fault, and the cluster and load that it needs.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Description">A sentence for the report.</param>
/// <param name="Victim">The faulty member; null if the fault affects all alike, so that no member is excused.</param>
/// <param name="InjectAsync">Injects the fault, holds it and ends it. Returns evidence that it took effect, or throws.</param>
internal sealed record Fault(string Name, string Description, int? Victim, Func<FaultCluster, CancellationToken, Task<string>> InjectAsync)
{
    /// <summary>The member that leads when the fault begins.</summary>
    public const int Leader = 0;

    /// <summary>A follower that is never the victim.</summary>
    public const int Bystander = 1;

    /// <summary>The victim of the faults that affect a follower.</summary>
    public const int Follower = 2;

    /// <summary>Long enough for a lease with TTL 10 to expire even after an election has reset its TTL.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(14);

    /// <summary>Runs before the load starts.</summary>
    public Func<FaultCluster, CancellationToken, Task> PrepareAsync { get; init; } = (_, _) => Task.CompletedTask;

    /// <summary>The system calls to intercept on the affected members.</summary>
    public DiskCalls? DiskCalls { get; init; }

    /// <summary>Whether the affected members log every request, to a pipe.</summary>
    public bool PipesStderr { get; init; }

    /// <summary>Additional puts through the <see cref="Bystander"/>.</summary>
    public int ExtraPutsPerSecond { get; init; }

    /// <summary>Whether a failed keep-alive stream is reopened on the next member instead of the same one.</summary>
    public bool KeepAlivesFailOver { get; init; }

    public bool ForbidsElections { get; init; }

    /// <summary>Whether the victim is never restarted, and so is not expected to recover.</summary>
    public bool VictimStaysDown { get; init; }

    /// <summary>Whether it needs so much CPU time that it must run alone.</summary>
    public bool IsHeavy { get; init; }

    public bool Affects(int member) => Victim is null || Victim == member;
}
