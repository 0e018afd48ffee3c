namespace Etcd.Client;

/// <summary>Reads and writes keys. Safe for concurrent use.</summary>
/// <remarks>
/// Reads are retried after any lost connection. Writes are never applied twice (<see cref="EtcdRetryOptions.ExactlyOnceWrites"/>); if the
/// client cannot learn a write's result, the call throws with <see cref="EtcdException.OutcomeUnknown"/> set.
/// <para>
/// Any call can throw <see cref="EtcdUnavailableException"/>, <see cref="EtcdTimeoutException"/> or <see cref="EtcdAuthException"/>. These
/// derive from <see cref="EtcdException"/>, whose <see cref="EtcdException.ErrorId"/> names the server's error. Cancellation throws
/// <see cref="OperationCanceledException"/>.
/// </para>
/// </remarks>
public interface IEtcdKv
{
    /// <summary>Reads one key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="options">Read options; null for a linearizable read of the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The key with its value; null if it does not exist.</returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="EtcdCompactedException">The requested revision was compacted.</exception>
    /// <exception cref="EtcdException">The requested revision does not exist yet (<c>FutureRevision</c>).</exception>
    /// <example>
    /// <code>
    /// EtcdKeyValue? color = await client.Kv.GetAsync("config/color");
    /// Console.WriteLine(color?.Value.ToString() ?? "no color");
    /// </code>
    /// </example>
    ValueTask<EtcdKeyValue?> GetAsync(EtcdKey key, EtcdGetOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a range in one request, for a limit or a sort order. The whole response is held in memory. To list keys, use
    /// <see cref="EtcdKvExtensions.ListAsync"/>.
    /// </summary>
    /// <param name="range">The keys.</param>
    /// <param name="options">Read options, such as a limit and a sort order; null for a linearizable read of all keys at the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The keys with their values, and the number of keys in the range. The list is empty if no key matches.</returns>
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="EtcdCompactedException">The requested revision was compacted.</exception>
    /// <exception cref="EtcdException">The requested revision does not exist yet (<c>FutureRevision</c>).</exception>
    ValueTask<EtcdRangeResult> GetRangeAsync(EtcdRange range, EtcdRangeOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a range of any size in pages, ordered by key. All pages are at one revision: the first page's, unless the options set one. Members of
    /// v3.7 and later stream the pages after the first. A lost connection is resumed without repeating keys.
    /// Prefer <see cref="EtcdKvExtensions.ListAsync"/>, unless you need the pages or their revision.
    /// </summary>
    /// <param name="range">The keys.</param>
    /// <param name="options">Read options, such as the page size; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <returns>The pages. An empty range yields one empty page.</returns>
    /// <exception cref="EtcdCompactedException">The revision was compacted before the whole range was read.</exception>
    /// <exception cref="EtcdClusterChangedException">Another cluster responded before the whole range was read.</exception>
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The page size is less than 1.</exception>
    /// <example>
    /// <code>
    /// await foreach (EtcdPage page in client.Kv.ListPagesAsync(EtcdRange.Prefix("config/")))
    ///     Console.WriteLine($"{page.Items.Count} keys at revision {page.Revision}");
    /// </code>
    /// </example>
    IAsyncEnumerable<EtcdPage> ListPagesAsync(EtcdRange range, EtcdListOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Counts the keys of a range.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="options">Read options; null for a linearizable read of the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The number of keys in the range.</returns>
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="EtcdCompactedException">The requested revision was compacted.</exception>
    /// <exception cref="EtcdException">The requested revision does not exist yet (<c>FutureRevision</c>).</exception>
    ValueTask<long> CountAsync(EtcdRange range, EtcdGetOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Creates a key, or replaces its value. For a key that expires, use <see cref="EtcdLeaseExtensions.PutWithTtlAsync"/>.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">Its new value.</param>
    /// <param name="options">
    /// Options, such as a lease; null for the defaults. A put without a lease detaches the key from its lease, unless
    /// <see cref="EtcdPutOptions.KeepLease"/> is set.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The revision of the put, and the previous key and value if <see cref="EtcdPutOptions.ReturnPrevious"/> is set.</returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="EtcdLeaseNotFoundException">The lease in the options does not exist.</exception>
    /// <exception cref="EtcdException">The store is full (<c>NoSpace</c>). The request is too large (<c>RequestTooLarge</c>).</exception>
    /// <example>
    /// <code>
    /// await client.Kv.PutAsync("config/color", "blue", new EtcdPutOptions { Lease = session.LeaseId });
    /// </code>
    /// </example>
    ValueTask<EtcdPutResult> PutAsync(EtcdKey key, EtcdValue value, EtcdPutOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes the keys of a range, atomically.</summary>
    /// <param name="range">The keys.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The number of deleted keys, which is 0 if none existed. With <see cref="EtcdDeleteOptions.ReturnPrevious"/>, also their values.
    /// </returns>
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    ValueTask<EtcdDeleteResult> DeleteAsync(EtcdRange range, EtcdDeleteOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Commits a transaction atomically. A failed comparison does not throw: the Else operations run, and <see cref="EtcdTxnResult.Succeeded"/> is
    /// false.
    /// </summary>
    /// <param name="transaction">The conditions and operations.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The result. <see cref="EtcdTxnResult.Succeeded"/> is true if all conditions held and the Then operations ran. It is false if any condition
    /// failed; the server does not report which one. <see cref="EtcdTxnResult.ResultOf{TResult}"/> returns the result of an operation that ran.
    /// </returns>
    /// <exception cref="ArgumentNullException"><paramref name="transaction"/> is null.</exception>
    /// <exception cref="EtcdLeaseNotFoundException">A put in the chosen branch names a lease that does not exist.</exception>
    /// <exception cref="EtcdCompactedException">A read in the chosen branch asks for a compacted revision.</exception>
    /// <exception cref="EtcdException">
    /// A branch writes a key twice (<c>DuplicateKey</c>). There are more operations than the server's --max-txn-ops (<c>TooManyOps</c>). The store
    /// is full (<c>NoSpace</c>). The request is too large (<c>RequestTooLarge</c>).
    /// </exception>
    ValueTask<EtcdTxnResult> CommitAsync(EtcdTxn transaction, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Discards the history before a revision. The state at that revision stays readable.</summary>
    /// <param name="revision">The oldest revision to keep. Compaction affects the whole store, even if the client has a namespace.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The header of the response, with the current revision of the store.</returns>
    /// <exception cref="EtcdCompactedException">The history is already compacted to this revision or a later one.</exception>
    /// <exception cref="EtcdException">The revision does not exist yet (<c>FutureRevision</c>).</exception>
    ValueTask<EtcdHeader> CompactAsync(long revision, EtcdCompactOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Finds the revision that was the newest at a time, so that keys can be read as they were then. Only members of this project's server know
    /// times, for as long as the history is kept.
    /// </summary>
    /// <param name="at">The time, or a revision.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The revision. If <paramref name="at"/> is one, it is returned as it is.</returns>
    /// <exception cref="EtcdCompactedException">The history does not reach back that far.</exception>
    /// <exception cref="EtcdException">No member knows which revision was the newest at that time.</exception>
    /// <example>
    /// <code>
    /// long revision = await client.Kv.FindRevisionAsync(EtcdPointInTime.Ago(TimeSpan.FromHours(1)));
    /// EtcdKeyValue? before = await client.Kv.GetAsync("config/color", new EtcdGetOptions { Revision = revision });
    /// </code>
    /// </example>
    ValueTask<long> FindRevisionAsync(EtcdPointInTime at, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);
}
