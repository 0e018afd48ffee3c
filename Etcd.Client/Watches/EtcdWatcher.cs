namespace Etcd.Client;

/// <summary>A watch that a member has accepted. It can be enumerated once, by one reader, and ends on disposal.</summary>
/// <example>
/// <code>
/// await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.Prefix("jobs/"));
/// await client.Kv.PutAsync("jobs/7", "begin");   // will be reported
/// await foreach (EtcdWatchBatch batch in watcher)
///     Console.WriteLine($"{batch.Revision}: {batch.Events[0].Key}");
/// </code>
/// </example>
public sealed class EtcdWatcher : IAsyncEnumerable<EtcdWatchBatch>, IAsyncDisposable
{
    private readonly IAsyncEnumerable<EtcdWatchBatch> _batches;
    private Action? _stop;
    private int _read;

    internal EtcdWatcher(IAsyncEnumerable<EtcdWatchBatch> batches, long startRevision, Action? stop)
    {
        _batches = batches;
        _stop = stop;
        StartRevision = startRevision;
    }

    /// <summary>The first revision that the watch can report.</summary>
    public long StartRevision { get; }

    /// <inheritdoc/>
    /// <exception cref="InvalidOperationException">The watch was already enumerated.</exception>
    public IAsyncEnumerator<EtcdWatchBatch> GetAsyncEnumerator(CancellationToken cancellationToken = default) =>
        Interlocked.Exchange(ref _read, 1) == 0
            ? _batches.GetAsyncEnumerator(cancellationToken)
            : throw new InvalidOperationException("A watcher can be read only once.");

    /// <inheritdoc/>
    public ValueTask DisposeAsync()
    {
        Interlocked.Exchange(ref _stop, null)?.Invoke();
        return ValueTask.CompletedTask;
    }
}
