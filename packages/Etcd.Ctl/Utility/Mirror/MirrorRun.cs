using Etcd.Client;

namespace Etcd.Ctl.Utility.Mirror;

/// <summary>
/// Copies the keys of a prefix to another cluster, and then every change. Keys that only the destination has are kept. Unlike the
/// client's <see cref="EtcdMirror"/>, it can begin at a revision, writes nothing but the copies, and ends when a write fails.
/// </summary>
/// <param name="source">The source cluster.</param>
/// <param name="destination">The destination cluster.</param>
/// <param name="prefix">The prefix of the source keys.</param>
/// <param name="destinationPrefix">The prefix that replaces it in the destination.</param>
/// <param name="operationsMax">How many keys a transaction may write; 0 to split a revision only by size.</param>
internal sealed class MirrorRun(IEtcdClient source, IEtcdClient destination, EtcdKey prefix, EtcdKey destinationPrefix, int operationsMax)
{
    // A third of what a member takes in a request by default; a value that is larger goes alone.
    private const int PartBytes = 512 * 1024;

    // What a member accepts by default.
    private const int OperationsDefault = 128;

    private long _copied;

    /// <summary>How many keys were written or deleted so far.</summary>
    public long Copied => Interlocked.Read(ref _copied);

    /// <summary>Runs until it is cancelled or something fails.</summary>
    /// <param name="revision">The first revision whose changes are copied; 0 or 1 to copy all keys first.</param>
    /// <param name="cancellation">Cancels the operation.</param>
    /// <exception cref="EtcdException">The source cannot be read, or the destination not be written.</exception>
    public async Task RunAsync(long revision, CancellationToken cancellation)
    {
        if (revision <= 1)
            revision = await CopyAllAsync(cancellation) + 1;

        var options = new EtcdWatchOptions { StartRevision = revision };
        await foreach (EtcdWatchBatch batch in source.Watch.WatchAsync(EtcdRange.Prefix(prefix), options, cancellation))
            await WriteAsync(batch.Events.Select(e => (e.Type == EtcdEventType.Put, e.KeyValue)), operationsMax, cancellation);
    }

    private async Task<long> CopyAllAsync(CancellationToken cancellation)
    {
        long revision = 0;
        await foreach (EtcdPage page in source.Kv.ListPagesAsync(EtcdRange.Prefix(prefix), null, cancellation))
        {
            revision = page.Revision;
            await WriteAsync(page.Items.Select(item => (true, item)), operationsMax > 0 ? operationsMax : OperationsDefault, cancellation);
        }

        return revision;
    }

    private async Task WriteAsync(IEnumerable<(bool IsPut, EtcdKeyValue Item)> changes, int partMax, CancellationToken cancellation)
    {
        var part = new List<EtcdOp>();
        int bytes = 0;
        foreach ((bool isPut, EtcdKeyValue item) in changes)
        {
            int size = item.Key.Length + item.Value.Length;
            if (part.Count != 0 && (part.Count == partMax || bytes + size > PartBytes))
            {
                await CommitAsync(part, cancellation);
                bytes = 0;
            }

            EtcdKey copy = destinationPrefix.Append(item.Key.Memory[prefix.Length..]);
            part.Add(isPut ? EtcdOp.Put(copy, item.Value) : EtcdOp.Delete(copy));
            bytes += size;
        }

        if (part.Count != 0)
            await CommitAsync(part, cancellation);
    }

    private async Task CommitAsync(List<EtcdOp> part, CancellationToken cancellation)
    {
        await destination.Kv.CommitAsync(new EtcdTxn().Then([.. part]), null, cancellation);
        Interlocked.Add(ref _copied, part.Count);
        part.Clear();
    }
}
