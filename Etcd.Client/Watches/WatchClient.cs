namespace Etcd.Client;

/// <summary>Watches below a namespace.</summary>
internal sealed class WatchClient(EtcdConnection connection, KvClient kv, EtcdKey prefix) : IEtcdWatch
{
    public IAsyncEnumerable<EtcdWatchBatch> WatchAsync(EtcdRange range, EtcdWatchOptions? options, CancellationToken cancellationToken) =>
        CreateRun(range, options, snapshot: false).ReadAsync(stopsAtEnd: true, cancellationToken);

    public IAsyncEnumerable<EtcdWatchBatch> GetThenWatchAsync(EtcdRange range, EtcdWatchOptions? options, CancellationToken cancellationToken) =>
        CreateRun(range, options, snapshot: true).ReadAsync(stopsAtEnd: true, cancellationToken);

    public async ValueTask<EtcdWatcher> StartAsync(EtcdRange range, EtcdWatchOptions? options, CancellationToken cancellationToken)
    {
        WatchEnumeration run = CreateRun(range, options, snapshot: false);
        long startRevision = await run.StartAsync(cancellationToken).ConfigureAwait(false);
        return new EtcdWatcher(run.ReadAsync(stopsAtEnd: false, CancellationToken.None), startRevision, run.Stop);
    }

    public ValueTask RequestProgressAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        connection.ThrowIfDisposed();
        connection.WatchHubs.RequestProgress();
        return ValueTask.CompletedTask;
    }

    private WatchEnumeration CreateRun(EtcdRange range, EtcdWatchOptions? options, bool snapshot)
    {
        if (range.Start.IsEmpty)
            throw new ArgumentException("A key must not be empty.", nameof(range));
        options ??= new EtcdWatchOptions();
        ArgumentOutOfRangeException.ThrowIfNegative(options.StartRevision, nameof(options));
        if (options.BufferEvents < 1 || options.BufferBytes < 1)
            throw new ArgumentOutOfRangeException(nameof(options), "BufferEvents and BufferBytes must be positive.");
        connection.Placeholders.Check(prefix.Span);
        connection.Placeholders.Check(range.Start.Span);
        return new WatchEnumeration(connection, kv, prefix, range, options, snapshot);
    }
}
