namespace Etcd.Client;

/// <summary>
/// Optimistic concurrency and partial lists, as used by Kubernetes and others that store objects in etcd. Each method sends the same request as the
/// kubernetes package of etcd's Go client.
/// </summary>
public static class EtcdOptimisticExtensions
{
    /// <summary>Writes a key unless it has changed since a revision.</summary>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">Its new value.</param>
    /// <param name="expectedRevision">
    /// The expected revision of its last change (<see cref="EtcdKeyValue.ModRevision"/>); 0 if the key must not exist.
    /// </param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The result. If the key has changed, nothing is written and <see cref="EtcdOptimisticResult.Succeeded"/> is false; that does not throw.
    /// </returns>
    /// <exception cref="EtcdLeaseNotFoundException">The lease in the options does not exist.</exception>
    /// <exception cref="EtcdException">The store is full (<c>NoSpace</c>). The request is too large (<c>RequestTooLarge</c>).</exception>
    /// <example>
    /// <code>
    /// var get = new EtcdOptimisticOptions { GetOnFailure = true };
    /// EtcdOptimisticResult put = await client.Kv.OptimisticPutAsync("pods/web", spec, seen.ModRevision, get);
    /// if (!put.Succeeded)
    ///     Console.WriteLine($"Someone else changed it to {put.Current}");
    /// </code>
    /// </example>
    public static ValueTask<EtcdOptimisticResult> OptimisticPutAsync(
        this IEtcdKv kv,
        EtcdKey key,
        EtcdValue value,
        long expectedRevision,
        EtcdOptimisticOptions? options = null,
        CancellationToken cancellationToken = default) =>
        CommitAsync(kv, key, expectedRevision, EtcdOp.Put(key, value, new EtcdPutOptions { Lease = options?.Lease ?? default }), options, cancellationToken);

    /// <summary>Deletes a key unless it has changed since a revision.</summary>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="expectedRevision">The expected revision of its last change (<see cref="EtcdKeyValue.ModRevision"/>).</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The result. If the key has changed, nothing is deleted and <see cref="EtcdOptimisticResult.Succeeded"/> is false; that does not throw.
    /// </returns>
    public static ValueTask<EtcdOptimisticResult> OptimisticDeleteAsync(
        this IEtcdKv kv, EtcdKey key, long expectedRevision, EtcdOptimisticOptions? options = null, CancellationToken cancellationToken = default) =>
        CommitAsync(kv, key, expectedRevision, EtcdOp.Delete(key), options, cancellationToken);

    /// <summary>
    /// Lists one part of a prefix in one request, for callers that also hand the list on in parts. To read all of it, use
    /// <see cref="EtcdKvExtensions.ListAsync"/>.
    /// </summary>
    /// <param name="kv">The store.</param>
    /// <param name="prefix">The prefix of the keys.</param>
    /// <param name="options">The limit, the revision and the key to continue at; null for all keys at the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The keys of this part, the revision that they were read at, and the key to continue at if more follow.</returns>
    /// <exception cref="EtcdCompactedException">The revision was compacted: restart the listing.</exception>
    /// <exception cref="ArgumentException">The limit is negative, or the continuation key does not begin with the prefix.</exception>
    /// <example>
    /// <code>
    /// EtcdListPart first = await client.Kv.ListPartAsync("pods/", new EtcdListPartOptions { Limit = 500 });
    /// EtcdListPart second = await client.Kv.ListPartAsync(
    ///     "pods/", new EtcdListPartOptions { Limit = 500, Revision = first.Revision, Continue = first.Continue });
    /// </code>
    /// </example>
    public static async ValueTask<EtcdListPart> ListPartAsync(
        this IEtcdKv kv, EtcdKey prefix, EtcdListPartOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(kv);
        options ??= new EtcdListPartOptions();
        ArgumentOutOfRangeException.ThrowIfNegative(options.Limit, nameof(options));
        var range = EtcdRange.Prefix(prefix);
        if (options.Continue is { } from)
            range = from.StartsWith(prefix) ? EtcdRange.FromWire(from, range.End) : throw OtherPrefix(nameof(options));
        var get = new EtcdRangeOptions
        {
            Timeout = options.Timeout,
            RequireLeader = options.RequireLeader,
            Revision = options.Revision,
            Limit = options.Limit,
        };
        EtcdRangeResult found = await kv.GetRangeAsync(range, get, cancellationToken).ConfigureAwait(false);
        // A listing at the latest revision returns which one it was; a listing at a past revision keeps it.
        return new EtcdListPart(
            options.Revision != 0 ? options.Revision : found.Header.Revision,
            found.Items,
            found.Count,
            found.More ? found.Items[^1].Key.Successor() : default(EtcdKey?));
    }

    private static ArgumentException OtherPrefix(string name) => new("The continuation key does not begin with the prefix.", name);

    private static async ValueTask<EtcdOptimisticResult> CommitAsync(
        IEtcdKv kv, EtcdKey key, long expectedRevision, EtcdOp change, EtcdOptimisticOptions? options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(kv);
        EtcdTxn transaction = new EtcdTxn().If(EtcdCompare.ModRevision(key).EqualTo(expectedRevision)).Then(change);
        EtcdOp<EtcdRangeResult>? get = options is { GetOnFailure: true } ? EtcdOp.Get(key) : null;
        if (get is not null)
            transaction.Else(get);
        EtcdTxnResult result = await kv.CommitAsync(transaction, options, cancellation).ConfigureAwait(false);
        EtcdKeyValue? current = get is null || result.Succeeded ? null : result.ResultOf(get).Items.SingleOrDefault();
        return new EtcdOptimisticResult(result.Header, result.Succeeded, current);
    }
}
