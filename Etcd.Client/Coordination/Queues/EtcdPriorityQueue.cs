using System.Globalization;

namespace Etcd.Client;

/// <summary>
/// A priority queue: the lowest number is served first, and items of equal priority in the order in which they were written. Compatible with the
/// PriorityQueue recipe of etcd's Go client of the same name. Safe for concurrent use.
/// </summary>
/// <remarks>
/// An item's key is <c>name/priority/number</c>, with five and sixteen digits. A new item's number is above those of all waiting items of
/// its priority. Every write also changes <c>__name/priority</c>. For delivery guarantees see <see cref="EtcdQueue"/>.
/// </remarks>
/// <example>
/// <code>
/// var jobs = new EtcdPriorityQueue(client, "jobs");
/// await jobs.EnqueueAsync("tidy up", priority: 100);
/// await jobs.EnqueueAsync("answer the customer", priority: 1);
/// EtcdKeyValue first = await jobs.DequeueAsync(stopping);   // answer the customer
/// </code>
/// </example>
public sealed class EtcdPriorityQueue
{
    // Competing writers each offer several numbers, and repeat the value for each.
    private const int ChainBytesMax = 64 * 1024;

    private static readonly EtcdRangeOptions Last = new() { Order = EtcdSortOrder.Descending, Limit = 1, KeysOnly = true };

    private readonly IEtcdClient _client;
    private readonly EtcdKey _name;
    private readonly QueueReader _reader;
    private readonly TxnChain _writes;

    /// <summary>Creates a handle to a queue. Sends no request.</summary>
    public EtcdPriorityQueue(IEtcdClient client, EtcdKey name)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _name = name;
        _reader = new QueueReader(client, EtcdRange.Prefix(name.Append("/")), EtcdSortBy.Key);
        _writes = new TxnChain(client);
    }

    /// <summary>Adds an item.</summary>
    /// <param name="value">The item.</param>
    /// <param name="priority">The item's priority; 0 is served first.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async ValueTask EnqueueAsync(EtcdValue value, ushort priority, CancellationToken cancellationToken = default)
    {
        EtcdKey folder = _name.Append("/" + priority.ToString("D5", CultureInfo.InvariantCulture));
        EtcdKey guard = new EtcdKey("__").Append(folder);
        var items = EtcdRange.Prefix(folder.Append("/"));
        await _writes.CommitAsync(PrepareWritesAsync, cancellationToken).ConfigureAwait(false);

        async ValueTask<EtcdTxn[]> PrepareWritesAsync(int count)
        {
            EtcdRangeResult last = await _client.Kv.GetRangeAsync(items, Last, cancellationToken).ConfigureAwait(false);
            long next = NumberAfter(last);
            var writes = new EtcdTxn[Math.Clamp(ChainBytesMax / (folder.Length + value.Length), 1, count)];
            for (int i = 0; i < writes.Length; i++)
            {
                EtcdKey key = folder.Append("/" + (next + i).ToString("D16", CultureInfo.InvariantCulture));
                // An item must sort after those that wait. Go's writers know that only from the guard key, so every write changes it.
                EtcdCompare[] isLast = i == 0 ? [EtcdCompare.ModRevision(guard).LessThan(last.Header.Revision + 1)] : NoItemFrom(key, items.End);
                writes[i] = new EtcdTxn().If(isLast).Then(EtcdOp.Put(guard, default), EtcdOp.Put(key, value));
            }

            return writes;
        }
    }

    /// <summary>Waits for an item, then removes and returns the first.</summary>
    public ValueTask<EtcdKeyValue> DequeueAsync(CancellationToken cancellationToken = default) => _reader.TakeAsync(cancellationToken);

    /// <summary>Removes and returns the first item; null if the queue is empty.</summary>
    public ValueTask<EtcdKeyValue?> TryDequeueAsync(CancellationToken cancellationToken = default) => _reader.TryTakeAsync(cancellationToken);

    // The first condition spares the member reading the range for each number that is taken.
    private static EtcdCompare[] NoItemFrom(EtcdKey key, EtcdKey end) =>
        [EtcdCompare.NotExists(key), EtcdCompare.CreateRevision(EtcdRange.Between(key, end)).EqualTo(0)];

    private static long NumberAfter(EtcdRangeResult last)
    {
        if (last.Items.Count == 0)
            return 0;
        string key = last.Items[0].Key.ToString();
        return long.TryParse(key.AsSpan(key.LastIndexOf('/') + 1), NumberStyles.None, CultureInfo.InvariantCulture, out long number)
            ? number + 1
            : throw new EtcdException($"The queue has a key that is not one of its items: {key}");
    }
}
