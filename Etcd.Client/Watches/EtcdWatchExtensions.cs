namespace Etcd.Client;

/// <summary>Watches of a single key, which may be given as a string.</summary>
public static class EtcdWatchExtensions
{
    /// <summary>Watches one key; see <see cref="IEtcdWatch.WatchAsync"/>. For a prefix, pass <see cref="EtcdRange.Prefix"/>.</summary>
    /// <param name="watch">The client's watches.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">Options, such as the first revision to report; null to report changes from now on.</param>
    /// <param name="cancellationToken">Ends the enumeration with an <see cref="OperationCanceledException"/>.</param>
    /// <returns>The changes, in one batch per revision.</returns>
    /// <exception cref="EtcdCompactedException">
    /// The revision at which the watch starts or resumes was compacted, and <see cref="EtcdWatchOptions.OnCompaction"/> is not ListAgain.
    /// </exception>
    /// <exception cref="EtcdClusterChangedException">
    /// The cluster was replaced, and <see cref="EtcdWatchOptions.OnCompaction"/> is not ListAgain.
    /// </exception>
    /// <exception cref="EtcdException">The member refused the watch.</exception>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The start revision is negative, or a buffer limit is not positive.</exception>
    /// <example>
    /// <code>
    /// await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync("config/color"))
    ///     Console.WriteLine(batch.Events[^1].Value);
    /// </code>
    /// </example>
    public static IAsyncEnumerable<EtcdWatchBatch> WatchAsync(
        this IEtcdWatch watch, EtcdKey key, EtcdWatchOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(watch);
        return watch.WatchAsync(EtcdRange.Single(key), options, cancellationToken);
    }

    /// <summary>Yields one key as it is now, then its changes; see <see cref="IEtcdWatch.GetThenWatchAsync"/>.</summary>
    /// <param name="watch">The client's watches.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">Options for the watch; null for the defaults.</param>
    /// <param name="cancellationToken">Ends the enumeration with an <see cref="OperationCanceledException"/>.</param>
    /// <returns>The snapshot in one or more batches, then the changes in one batch per revision.</returns>
    /// <exception cref="EtcdCompactedException">
    /// The revision at which the watch continues was compacted, and <see cref="EtcdWatchOptions.OnCompaction"/> is not ListAgain.
    /// </exception>
    /// <exception cref="EtcdClusterChangedException">
    /// The cluster was replaced, and <see cref="EtcdWatchOptions.OnCompaction"/> is not ListAgain.
    /// </exception>
    /// <exception cref="EtcdException">The read failed, or the member refused the watch.</exception>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The start revision is negative, or a buffer limit is not positive.</exception>
    /// <remarks>Unlike the watch, the read of the snapshot has a timeout. It fails if no endpoint can be reached in that time.</remarks>
    public static IAsyncEnumerable<EtcdWatchBatch> GetThenWatchAsync(
        this IEtcdWatch watch, EtcdKey key, EtcdWatchOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(watch);
        return watch.GetThenWatchAsync(EtcdRange.Single(key), options, cancellationToken);
    }

    /// <summary>Starts a watch of one key and returns once a member has accepted it; see <see cref="IEtcdWatch.StartAsync"/>.</summary>
    /// <param name="watch">The client's watches.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">Options, such as the first revision to report; null to report changes from now on.</param>
    /// <param name="cancellationToken">Cancels the wait for a member. It does not end the watch later.</param>
    /// <returns>The watcher. Enumerate it once to read the changes, and dispose of it to end the watch.</returns>
    /// <exception cref="EtcdException">The member refused the watch.</exception>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The start revision is negative, or a buffer limit is not positive.</exception>
    public static ValueTask<EtcdWatcher> StartAsync(
        this IEtcdWatch watch, EtcdKey key, EtcdWatchOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(watch);
        return watch.StartAsync(EtcdRange.Single(key), options, cancellationToken);
    }
}
