namespace Etcd.Client;

/// <summary>Options for <see cref="EtcdLocks"/>.</summary>
public sealed class EtcdLocksOptions
{
    /// <summary>
    /// The session's time to live: how long other processes wait for the locks of a process that has died. Locks survive outages of
    /// at least two thirds of this time, less one second. Rounded up to whole seconds; the default is 15 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The value of <c>[service]</c> in a lock's name. A host builder's <c>AddEtcdClient</c> sets it to the service's name. If it
    /// is not set, such names are refused.
    /// </summary>
    public string? ServiceName { get; set; }
}
