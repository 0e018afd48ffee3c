namespace Etcd.Client;

/// <summary>Reads and writes keys. Safe for concurrent use.</summary>
/// <remarks>
/// Reads are retried after any lost connection. Writes are never applied twice (<see cref="EtcdRetryOptions.ExactlyOnceWrites"/>); if the
/// client cannot learn a write's result, the call throws with <see cref="EtcdException.OutcomeUnknown"/> set.
/// </remarks>
public interface IEtcdKv
{
    /// <summary>Reads one key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="options">Read options; null for a linearizable read of the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The key with its value; null if it does not exist.</returns>
    /// <example>
    /// <code>
    /// EtcdKeyValue? color = await client.Kv.GetAsync("config/color");
    /// Console.WriteLine(color?.Value.ToString() ?? "no color");
    /// </code>
    /// </example>
    ValueTask<EtcdKeyValue?> GetAsync(EtcdKey key, EtcdGetOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Reads a range in one request. The whole answer is held in memory; for large ranges use <see cref="ListPagesAsync"/>.</summary>
    ValueTask<EtcdRangeResult> GetRangeAsync(EtcdRange range, EtcdRangeOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads a range of any size in pages, ordered by key. All pages are at one revision: the first page's, unless the options set one. Members of
    /// v3.7 and later stream the pages after the first. A lost connection is resumed without repeating keys.
    /// </summary>
    /// <exception cref="EtcdCompactedException">The revision was compacted before the whole range was read.</exception>
    /// <exception cref="EtcdClusterChangedException">Another cluster answered before the whole range was read.</exception>
    /// <example>
    /// <code>
    /// await foreach (EtcdPage page in client.Kv.ListPagesAsync(EtcdRange.Prefix("config/")))
    ///     Console.WriteLine($"{page.Items.Count} keys at revision {page.Revision}");
    /// </code>
    /// </example>
    IAsyncEnumerable<EtcdPage> ListPagesAsync(EtcdRange range, EtcdListOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Counts the keys of a range.</summary>
    ValueTask<long> CountAsync(EtcdRange range, EtcdGetOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Writes a key.</summary>
    /// <example>
    /// <code>
    /// await client.Kv.PutAsync("config/color", "blue", new EtcdPutOptions { Lease = session.LeaseId });
    /// </code>
    /// </example>
    ValueTask<EtcdPutResult> PutAsync(EtcdKey key, EtcdValue value, EtcdPutOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes the keys of a range.</summary>
    ValueTask<EtcdDeleteResult> DeleteAsync(EtcdRange range, EtcdDeleteOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Commits a transaction.</summary>
    ValueTask<EtcdTxnResult> CommitAsync(EtcdTxn transaction, EtcdCallOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>Discards the history before a revision. The state at that revision stays readable.</summary>
    ValueTask<EtcdHeader> CompactAsync(long revision, EtcdCompactOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Finds the revision that was the newest at a time, so that keys can be read as they were then. Only members of this project's server know times,
    /// for as long as the history is kept.
    /// </summary>
    /// <returns>The revision. If <paramref name="at"/> is one, it is returned as it is.</returns>
    /// <exception cref="EtcdCompactedException">The history does not reach back that far.</exception>
    /// <exception cref="EtcdException">No member knows when revisions were written.</exception>
    /// <example>
    /// <code>
    /// long revision = await client.Kv.FindRevisionAsync(EtcdPointInTime.Ago(TimeSpan.FromHours(1)));
    /// EtcdKeyValue? before = await client.Kv.GetAsync("config/color", new EtcdGetOptions { Revision = revision });
    /// </code>
    /// </example>
    ValueTask<long> FindRevisionAsync(EtcdPointInTime at, EtcdCallOptions? options = null, CancellationToken cancellationToken = default) =>
        at.Revision is { } revision ? ValueTask.FromResult(revision) : throw new NotSupportedException("This store does not know when revisions were written.");
}
