using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Etcd.Client;

/// <summary>Shortcuts and typed values for <see cref="IEtcdKv"/>.</summary>
public static class EtcdKvExtensions
{
    /// <summary>Lists a range of any size, ordered by key and all at one revision. It reads page by page, and resumes after a lost connection.</summary>
    /// <param name="kv">The store.</param>
    /// <param name="range">The keys.</param>
    /// <param name="options">Read options, such as the page size; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the enumeration.</param>
    /// <returns>The keys with their values.</returns>
    /// <exception cref="EtcdCompactedException">The revision was compacted before the whole range was read.</exception>
    /// <exception cref="EtcdClusterChangedException">Another cluster responded before the whole range was read.</exception>
    /// <exception cref="ArgumentException">The range starts with an empty key.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The page size is less than 1.</exception>
    /// <example>
    /// <code>
    /// await foreach (EtcdKeyValue item in client.Kv.ListAsync(EtcdRange.Prefix("config/")))
    ///     Console.WriteLine($"{item.Key} = {item.Value}");
    /// </code>
    /// </example>
    public static async IAsyncEnumerable<EtcdKeyValue> ListAsync(
        this IEtcdKv kv, EtcdRange range, EtcdListOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(kv);
        await foreach (EtcdPage page in kv.ListPagesAsync(range, options, cancellationToken).ConfigureAwait(false))
        {
            foreach (EtcdKeyValue item in page.Items)
                yield return item;
        }
    }

    /// <summary>Deletes one key.</summary>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Whether it existed.</returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    public static async ValueTask<bool> DeleteAsync(this IEtcdKv kv, EtcdKey key, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(kv);
        return (await kv.DeleteAsync(EtcdRange.Single(key), null, cancellationToken).ConfigureAwait(false)).Deleted != 0;
    }

    /// <summary>Deletes one key with options, for example to get its last value.</summary>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="options">Options for the call; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>
    /// The number of deleted keys, which is 0 if none existed. With <see cref="EtcdDeleteOptions.ReturnPrevious"/>, also their values.
    /// </returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<EtcdDeleteResult> DeleteAsync(
        this IEtcdKv kv, EtcdKey key, EtcdDeleteOptions? options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(kv);
        return kv.DeleteAsync(EtcdRange.Single(key), options, cancellationToken);
    }

    /// <summary>Writes a key with a value of any type.</summary>
    /// <typeparam name="T">The value's type.</typeparam>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">Its new value.</param>
    /// <param name="serializer">Converts the value to bytes.</param>
    /// <param name="options">
    /// Options, such as a lease; null for the defaults. A put without a lease detaches the key from its lease, unless
    /// <see cref="EtcdPutOptions.KeepLease"/> is set.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The revision of the put, and the previous key and value if <see cref="EtcdPutOptions.ReturnPrevious"/> is set.</returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="EtcdLeaseNotFoundException">The lease in the options does not exist.</exception>
    /// <exception cref="EtcdException">The store is full (<c>NoSpace</c>). The request is too large (<c>RequestTooLarge</c>).</exception>
    public static ValueTask<EtcdPutResult> PutAsync<T>(
        this IEtcdKv kv, EtcdKey key, T value, IEtcdSerializer<T> serializer, EtcdPutOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(kv);
        return kv.PutAsync(key, serializer.Write(value), options, cancellationToken);
    }

    /// <summary>Writes a key with a value serialized as JSON.</summary>
    /// <typeparam name="T">The value's type.</typeparam>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">Its new value.</param>
    /// <param name="type">The JSON metadata of the type, usually from a source-generated context.</param>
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
    /// await client.Kv.PutJsonAsync("settings", new Settings("blue"), AppJson.Default.Settings);
    /// </code>
    /// </example>
    public static ValueTask<EtcdPutResult> PutJsonAsync<T>(
        this IEtcdKv kv, EtcdKey key, T value, JsonTypeInfo<T> type, EtcdPutOptions? options = null, CancellationToken cancellationToken = default) =>
        PutAsync(kv, key, value, EtcdSerializer.Json(type), options, cancellationToken);

    /// <summary>Reads a key's value as any type.</summary>
    /// <typeparam name="T">The value's type.</typeparam>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="serializer">Converts the bytes to a value. Its exceptions reach the caller.</param>
    /// <param name="options">Read options; null for a linearizable read of the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The value; the default of <typeparamref name="T"/> if the key does not exist.</returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="EtcdCompactedException">The requested revision was compacted.</exception>
    public static async ValueTask<T?> GetAsync<T>(
        this IEtcdKv kv, EtcdKey key, IEtcdSerializer<T> serializer, EtcdGetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(kv);
        ArgumentNullException.ThrowIfNull(serializer);
        EtcdKeyValue? found = await kv.GetAsync(key, options, cancellationToken).ConfigureAwait(false);
        return found is null ? default : found.Read(serializer);
    }

    /// <summary>Reads a key's value as JSON.</summary>
    /// <typeparam name="T">The value's type.</typeparam>
    /// <param name="kv">The store.</param>
    /// <param name="key">The key.</param>
    /// <param name="type">The JSON metadata of the type, usually from a source-generated context.</param>
    /// <param name="options">Read options; null for a linearizable read of the latest revision.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The value; the default of <typeparamref name="T"/> if the key does not exist.</returns>
    /// <exception cref="ArgumentException">The key is empty.</exception>
    /// <exception cref="EtcdCompactedException">The requested revision was compacted.</exception>
    /// <exception cref="System.Text.Json.JsonException">The value is not valid JSON for the type.</exception>
    public static ValueTask<T?> GetJsonAsync<T>(
        this IEtcdKv kv, EtcdKey key, JsonTypeInfo<T> type, EtcdGetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetAsync(kv, key, EtcdSerializer.Json(type), options, cancellationToken);
}
