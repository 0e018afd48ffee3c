namespace Etcd.Client;

/// <summary>
/// A first-in, first-out queue for any number of writers and readers. Compatible with the Queue recipe of etcd's Go client of the same name. Safe for
/// concurrent use.
/// </summary>
/// <remarks>
/// An item's key is <c>name/</c> followed by a unique name. Each item is delivered to one reader, at most once: it is deleted first, so a reader that
/// then dies loses it. If the response to the delete is lost, <see cref="EtcdException.OutcomeUnknown"/> is true.
/// </remarks>
/// <example>
/// <code>
/// var jobs = new EtcdQueue(client, "queues/pictures");
/// await jobs.EnqueueAsync("resize picture 7");
/// EtcdKeyValue job = await jobs.DequeueAsync(stopping);
/// </code>
/// </example>
public sealed class EtcdQueue
{
    private readonly IEtcdClient _client;
    private readonly EtcdKey _name;
    private readonly QueueReader _reader;

    /// <summary>Creates a handle to a queue. Sends no request.</summary>
    public EtcdQueue(IEtcdClient client, EtcdKey name)
    {
        ArgumentNullException.ThrowIfNull(client);
        _client = client;
        _name = name;
        _reader = new QueueReader(client, EtcdRange.Prefix(name.Append("/")), EtcdSortBy.ModRevision);
    }

    /// <summary>Adds an item.</summary>
    public async ValueTask EnqueueAsync(EtcdValue value, CancellationToken cancellationToken = default)
    {
        bool done = false;
        while (!done)
        {
            EtcdKey key = UniqueKeys.Below(_name, TimeProvider.System);
            EtcdTxn create = new EtcdTxn().If(EtcdCompare.NotExists(key)).Then(EtcdOp.Put(key, value));
            done = (await _client.Kv.CommitAsync(create, null, cancellationToken).ConfigureAwait(false)).Succeeded;
        }
    }

    /// <summary>Waits for an item, then removes and returns the first.</summary>
    public ValueTask<EtcdKeyValue> DequeueAsync(CancellationToken cancellationToken = default) => _reader.TakeAsync(cancellationToken);

    /// <summary>Removes and returns the first item; null if the queue is empty.</summary>
    public ValueTask<EtcdKeyValue?> TryDequeueAsync(CancellationToken cancellationToken = default) => _reader.TryTakeAsync(cancellationToken);
}
