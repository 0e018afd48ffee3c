namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>When the power fails, and for whom. Disks are indexes into <see cref="LoopCluster.Disks"/>.</summary>
/// <param name="Watched">The disk whose file events are counted.</param>
/// <param name="FirstEvent">The pattern of the first event to count; see <see cref="FileTrigger"/>.</param>
/// <param name="Nth">The event at which the power fails, counted from 1.</param>
/// <param name="Victims">The disks that lose power, together with their members.</param>
internal sealed record CutPlan(int Watched, string FirstEvent, int Nth, int[] Victims);
