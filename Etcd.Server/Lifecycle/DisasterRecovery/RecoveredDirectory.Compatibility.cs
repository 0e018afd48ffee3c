namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <content>Supports surviving members that run release 0.3.0.</content>
internal sealed partial class RecoveredDirectory
{
    /// <summary>Such a survivor rejoins the recovered cluster only if its old ID is recorded as retired.</summary>
    private static void RetireSurvivors(StartRecords starts, RecoveryOrder order) => starts.Retire([.. order.SurvivorIds()]);
}
