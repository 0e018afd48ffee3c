namespace Etcd.Client;

/// <summary>Keeps reads from going back in time.</summary>
public static class EtcdOrderingExtensions
{
    /// <summary>
    /// Wraps a store so that responses never go back in time: no read returns an older revision than any read or write of this wrapper that completed
    /// before it began. This matters for serializable reads (<see cref="EtcdGetOptions.Serializable"/>) with several endpoints, since a member may
    /// lag behind the one asked before. Linearizable reads are ordered anyway, and reads at a fixed revision are the same everywhere.
    /// </summary>
    /// <param name="kv">The store to wrap.</param>
    /// <param name="options">How to handle members that lag behind; null for the defaults.</param>
    /// <returns>
    /// A wrapper that is safe for concurrent use. Its reads throw <see cref="EtcdBehindException"/> if no member can respond in order, and
    /// <see cref="EtcdClusterChangedException"/> if another cluster responds.
    /// </returns>
    /// <example>
    /// <code>
    /// IEtcdKv ordered = client.Kv.WithOrdering();
    /// var fast = new EtcdGetOptions { Serializable = true };
    /// EtcdKeyValue? first = await ordered.GetAsync("config/color", fast);
    /// EtcdKeyValue? second = await ordered.GetAsync("config/color", fast);   // never older than the first
    /// </code>
    /// </example>
    public static IEtcdKv WithOrdering(this IEtcdKv kv, EtcdOrderingOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(kv);
        options ??= new EtcdOrderingOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxAttempts, 1, nameof(options));
        return new OrderedKv(kv, options);
    }
}
