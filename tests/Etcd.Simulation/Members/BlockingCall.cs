namespace Etcd.Simulation.Members;

/// <summary>The calls in which a fault can block one of a member's threads.</summary>
internal enum BlockingCall
{
    Write,
    Sync,

    /// <summary>Applying an entry or maintaining the store, on the apply thread.</summary>
    Apply,
}
