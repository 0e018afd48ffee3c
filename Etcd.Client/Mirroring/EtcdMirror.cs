using System.Runtime.CompilerServices;

namespace Etcd.Client;

/// <summary>
/// Copies keys to another cluster, or to another prefix of the same one, and keeps the copies up to date. Each revision of the source is written in
/// one transaction, which it may share with revisions of other keys. Leases are not copied, and foreign writes to the copies are overwritten by the
/// next change. Run one mirror at a time. Its user at the destination must be able to read and write the copies and
/// <see cref="EtcdMirrorOptions.FenceKey"/>.
/// </summary>
/// <example>
/// <code>
/// var mirror = new EtcdMirror(client, destination, new EtcdMirrorOptions { Prefix = "config/" });
/// await mirror.RunAsync(stopping);
/// </code>
/// </example>
public sealed class EtcdMirror
{
    // Well below a request's limit (--max-request-bytes, 1.5 MiB), since one more value may be added.
    private const int PartBytes = 512 * 1024;

    private readonly IEtcdClient _source;
    private readonly IEtcdClient _destination;
    private readonly EtcdMirrorOptions _options;
    private readonly EtcdKey _to;
    private readonly EtcdKey _fence;
    private long _revision;

    // The destination's revision at the last response.
    private long _written;

    // Whether a write is unanswered, possibly one by an earlier mirror.
    private bool _hasUnconfirmedWrite = true;

    /// <summary>Creates a mirror. Call <see cref="RunAsync"/> to start it.</summary>
    public EtcdMirror(IEtcdClient source, IEtcdClient destination, EtcdMirrorOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(destination);
        _source = source;
        _destination = destination;
        _options = options ?? new EtcdMirrorOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(_options.MaxTxnOps, 1, nameof(options));
        _to = _options.DestinationPrefix ?? _options.Prefix;
        _fence = _options.FenceKey ?? ((EtcdKey)"etcd-mirror/").Append(_to.Memory);
    }

    /// <summary>The source revision up to which everything is copied; 0 until the first copy is complete.</summary>
    public long Revision => Volatile.Read(ref _revision);

    /// <summary>
    /// Copies keys until the token is canceled. It survives lost connections, but waits for the destination only as long as the
    /// timeout of one call.
    /// </summary>
    /// <exception cref="EtcdException">The source cannot be read or the destination cannot be written.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async Task RunAsync(CancellationToken cancellationToken = default)
    {
        HashSet<EtcdKey> listed = [];
        // Fence before reading the source: a write by an earlier run either lands now and is overwritten, or never lands.
        await FenceAsync(cancellationToken).ConfigureAwait(false);
        await foreach ((EtcdWatchBatch batch, List<EtcdWatchEvent> changes) in ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            if (batch.StartsSnapshot)
                listed.Clear();
            if (batch.Kind == EtcdWatchBatchKind.Snapshot && !_options.KeepOthers)
                listed.UnionWith(changes.Select(change => CopyOf(change.Key)));
            await WriteAsync(changes, cancellationToken).ConfigureAwait(false);
            if (batch.EndsSnapshot && !_options.KeepOthers)
                await DeleteOthersAsync(listed, cancellationToken).ConfigureAwait(false);
            if (batch.Kind != EtcdWatchBatchKind.Snapshot || batch.EndsSnapshot)
                Volatile.Write(ref _revision, batch.Revision);
        }
    }

    /// <summary>Joins the revisions that have already arrived, so that they share a round trip to the destination.</summary>
    private async IAsyncEnumerable<(EtcdWatchBatch Last, List<EtcdWatchEvent> Changes)> ReadAsync(
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        using var ending = new CancellationTokenSource();
        var options = new EtcdWatchOptions { OnCompaction = EtcdCompactionPolicy.ListAgain, ReportProgress = true };
        IAsyncEnumerator<EtcdWatchBatch> batches =
            _source.Watch.GetThenWatchAsync(EtcdRange.Prefix(_options.Prefix), options, ending.Token).GetAsyncEnumerator(ending.Token);
        Task<bool> next = batches.MoveNextAsync().AsTask();
        try
        {
            while (await next.WaitAsync(cancellation).ConfigureAwait(false))
            {
                List<EtcdWatchEvent> changes = [];
                EtcdWatchBatch last;
                do
                {
                    last = batches.Current;
                    changes.AddRange(last.Events);
                    next = batches.MoveNextAsync().AsTask();
                }
                while (last.Kind != EtcdWatchBatchKind.Snapshot
                    && next is { IsCompletedSuccessfully: true, Result: true } && MayJoin(changes, batches.Current));

                yield return (last, changes);
            }
        }
        finally
        {
            await Task.WhenAll(ending.CancelAsync(), next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await batches.DisposeAsync().ConfigureAwait(false);
        }
    }

    // All of them must fit into one transaction, which can change a key only once.
    private bool MayJoin(List<EtcdWatchEvent> changes, EtcdWatchBatch batch) => batch.Kind != EtcdWatchBatchKind.Snapshot
        && changes.Count + batch.Events.Count <= _options.MaxTxnOps
        && changes.Concat(batch.Events).Sum(static change => (long)change.Key.Length + change.Value.Length) <= PartBytes
        && !batch.Events.Any(later => changes.Exists(earlier => earlier.Key == later.Key));

    private EtcdKey CopyOf(EtcdKey key) => _to.Append(key.Memory[_options.Prefix.Length..]);

    private async ValueTask DeleteOthersAsync(HashSet<EtcdKey> listed, CancellationToken cancellation)
    {
        var keysOnly = new EtcdListOptions { KeysOnly = true };
        await foreach (EtcdPage page in _destination.Kv.ListPagesAsync(EtcdRange.Prefix(_to), keysOnly, cancellation).ConfigureAwait(false))
        {
            foreach (EtcdKeyValue[] part in page.Items.Where(item => item.Key != _fence && !listed.Contains(item.Key)).Chunk(_options.MaxTxnOps))
                await CommitAsync([.. part.Select(item => EtcdOp.Delete(item.Key))], cancellation).ConfigureAwait(false);
        }

        listed.Clear();
    }

    private async ValueTask WriteAsync(IReadOnlyList<EtcdWatchEvent> changes, CancellationToken cancellation)
    {
        var part = new List<EtcdOp>();
        int bytes = 0;
        foreach (EtcdWatchEvent change in changes)
        {
            EtcdKey copy = CopyOf(change.Key);
            // A mirrored fence key of another mirror must not replace this mirror's fence.
            if (copy == _fence)
                continue;

            if (part.Count == _options.MaxTxnOps || (part.Count != 0 && bytes + change.Value.Length > PartBytes))
            {
                await CommitAsync(part, cancellation).ConfigureAwait(false);
                part.Clear();
                bytes = 0;
            }

            part.Add(change.Type == EtcdEventType.Put ? EtcdOp.Put(copy, change.Value) : EtcdOp.Delete(copy));
            bytes += change.Key.Length + change.Value.Length;
        }

        if (part.Count != 0)
            await CommitAsync(part, cancellation).ConfigureAwait(false);
    }

    // A write whose response was lost may still be applied later, and must not overwrite newer writes or restore deleted keys. So
    // each write requires the fence key to be unchanged since the last response, and after a lost response the fence key is changed
    // before anything else is written.
    private async ValueTask CommitAsync(List<EtcdOp> part, CancellationToken cancellation)
    {
        bool done = false;
        while (!done)
        {
            await FenceAsync(cancellation).ConfigureAwait(false);
            EtcdTxn transaction = new EtcdTxn()
                .If(EtcdCompare.ModRevision(_fence).LessThan(_written + 1))
                .Then([.. part]);
            _hasUnconfirmedWrite = true;
            try
            {
                EtcdTxnResult result = await _destination.Kv.CommitAsync(transaction, null, cancellation).ConfigureAwait(false);
                _hasUnconfirmedWrite = false;
                _written = result.Revision;
                done = result.Succeeded;
            }
            catch (EtcdException e)
            {
                _hasUnconfirmedWrite = e.OutcomeUnknown;
                if (!e.IsSettledByRepeating)
                    throw;

                // Idempotent, so a retry is safe.
            }
        }
    }

    /// <summary>If a write is unanswered, makes sure that it can no longer take effect.</summary>
    private async ValueTask FenceAsync(CancellationToken cancellation)
    {
        while (_hasUnconfirmedWrite)
        {
            try
            {
                _written = (await _destination.Kv.PutAsync(_fence, default, null, cancellation).ConfigureAwait(false)).Revision;
                _hasUnconfirmedWrite = false;
            }
            catch (EtcdException e) when (e.IsSettledByRepeating)
            {
                // If it lands late, the next write is refused and then retried.
            }
        }
    }
}
