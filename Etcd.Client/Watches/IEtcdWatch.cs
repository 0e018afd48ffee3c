namespace Etcd.Client;

/// <summary>
/// Watches keys. All watches of a client share one stream. A watch survives lost connections, failed members and leader changes, and reports each
/// revision once and in order. Safe for concurrent use.
/// </summary>
public interface IEtcdWatch
{
    /// <summary>
    /// Watches a range. The watch starts with the first MoveNextAsync and ends with the enumeration; another enumeration is a new watch. While no
    /// endpoint can be reached, it waits.
    /// </summary>
    /// <param name="range">The keys.</param>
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
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The start revision is negative, or a buffer limit is not positive.</exception>
    /// <example>
    /// <code>
    /// await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(EtcdRange.Prefix("config/"), cancellationToken: stopping))
    ///     foreach (EtcdWatchEvent change in batch.Events)
    ///         Console.WriteLine($"{batch.Revision}: {change.Type} {change.Key}");
    /// </code>
    /// </example>
    IAsyncEnumerable<EtcdWatchBatch> WatchAsync(EtcdRange range, EtcdWatchOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Yields the current range in batches of kind <see cref="EtcdWatchBatchKind.Snapshot"/>, then every change after the snapshot's revision,
    /// without a gap. Ignores <see cref="EtcdWatchOptions.StartRevision"/>.
    /// </summary>
    /// <param name="range">The keys.</param>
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
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The start revision is negative, or a buffer limit is not positive.</exception>
    /// <remarks>Unlike the watch, the read of the snapshot has a timeout. It fails if no endpoint can be reached in that time.</remarks>
    /// <example>
    /// <code>
    /// var known = new Dictionary&lt;EtcdKey, EtcdValue&gt;();
    /// await foreach (EtcdWatchBatch batch in client.Watch.GetThenWatchAsync(EtcdRange.Prefix("config/")))
    /// {
    ///     if (batch.StartsSnapshot)
    ///         known.Clear();
    ///     foreach (EtcdWatchEvent change in batch.Events)
    ///     {
    ///         if (change.Type == EtcdEventType.Put)
    ///             known[change.Key] = change.Value;
    ///         else
    ///             known.Remove(change.Key);
    ///     }
    /// }
    /// </code>
    /// </example>
    IAsyncEnumerable<EtcdWatchBatch> GetThenWatchAsync(
        EtcdRange range, EtcdWatchOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Starts a watch and returns once a member has accepted it, so that every later write is reported.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="options">Options, such as the first revision to report; null to report changes from now on.</param>
    /// <param name="cancellationToken">Cancels the wait for a member. It does not end the watch later.</param>
    /// <returns>The watcher. Enumerate it once to read the changes, and dispose of it to end the watch.</returns>
    /// <exception cref="EtcdException">The member refused the watch.</exception>
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The start revision is negative, or a buffer limit is not positive.</exception>
    ValueTask<EtcdWatcher> StartAsync(EtcdRange range, EtcdWatchOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Asks the server how far the watches have progressed. Watches with <see cref="EtcdWatchOptions.ReportProgress"/> get the response as a batch.
    /// The server responds only if no watch on the stream lags behind, so repeat the call. It does not wait for the response.
    /// </summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <remarks>
    /// Members before 3.4.25 and 3.5.8 respond immediately, even if they still have events to send: changes up to the reported revision may follow.
    /// </remarks>
    ValueTask RequestProgressAsync(CancellationToken cancellationToken = default);
}
