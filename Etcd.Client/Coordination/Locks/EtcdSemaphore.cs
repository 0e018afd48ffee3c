namespace Etcd.Client;

/// <summary>
/// A cluster-wide semaphore; first come, first served. All users must pass the same number of slots. One session may hold
/// several slots. Safe for concurrent use.
/// <para>Prefer <see cref="IEtcdLocks.AcquireSemaphoreAsync"/>, unless you need your own session or key layout.</para>
/// </summary>
/// <remarks>Keys are <c>name/</c> followed by a unique name. The oldest keys are the holders'.</remarks>
/// <example>
/// <code>
/// var downloads = new EtcdSemaphore(session, "downloads", 5);
/// await using EtcdLock one = await downloads.AcquireAsync();
/// await DownloadAsync(one.LostToken);
/// </code>
/// </example>
public sealed class EtcdSemaphore
{
    /// <summary>Creates a handle to a semaphore. Sends no request.</summary>
    /// <param name="session">The session that holds the slots. When it ends, they are released.</param>
    /// <param name="name">The semaphore's name, in the namespace of the session's client.</param>
    /// <param name="places">The maximum number of holders.</param>
    public EtcdSemaphore(EtcdSession session, EtcdKey name, int places)
    {
        ArgumentNullException.ThrowIfNull(session);
        ArgumentOutOfRangeException.ThrowIfLessThan(places, 1);
        Places = places;
        Slots = new MultiKeyLock(session, name, new WaitQueue(session.Client, name.Append("/"), places), places);
    }

    /// <summary>The maximum number of holders.</summary>
    public int Places { get; }

    internal MultiKeyLock Slots { get; }

    /// <summary>Waits for a free slot and takes it.</summary>
    /// <exception cref="EtcdSessionLostException">The session was lost before a slot was taken.</exception>
    public async ValueTask<EtcdLock> AcquireAsync(CancellationToken cancellationToken = default) =>
        (await Slots.TakeAsync(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false))!;

    /// <summary>Takes a slot if one becomes free within the timeout. The default is not to wait.</summary>
    /// <returns>The slot; null if all slots stayed taken.</returns>
    /// <exception cref="EtcdUnavailableException">The cluster was unavailable, so it is unknown whether a slot is free.</exception>
    /// <exception cref="EtcdSessionLostException">The session was lost before a slot was taken.</exception>
    public ValueTask<EtcdLock?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Slots.TakeAsync(timeout, cancellationToken);
}
