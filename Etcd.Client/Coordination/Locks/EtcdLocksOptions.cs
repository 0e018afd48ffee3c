namespace Etcd.Client;

/// <summary>Options for <see cref="EtcdLocks"/>.</summary>
public sealed class EtcdLocksOptions
{
    /// <summary>
    /// How long others wait for the locks of a process that died, and how long an outage may last until locks are lost: at least two thirds of this
    /// time, less a second. Rounded up to whole seconds; the default is 15 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// Whether a timeout during an outage throws <see cref="EtcdUnavailableException"/>, so that null always means that the lock is held. By default,
    /// it returns null and logs a warning.
    /// </summary>
    public bool ThrowIfUnavailable { get; set; }

    /// <summary>
    /// What <c>[service]</c> in a lock's name stands for. A host builder's <c>AddEtcdClient</c> sets it to the service's name. Without it, such
    /// names are taken literally, with a warning.
    /// </summary>
    public string? ServiceName { get; set; }
}
