using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;

namespace Etcd.Client;

/// <summary>The cache as a source of watches.</summary>
public sealed partial class EtcdCache
{
    // Changes copied per lock acquisition, so that a reader far behind holds the lock only briefly.
    private const int ChunkBatchesMax = 64;

    /// <summary>
    /// Watches the cache. It yields what <see cref="IEtcdWatch.WatchAsync"/> would, without a request. All readers share the cache's own watch and
    /// its history; a slow reader delays neither the others nor the cache.
    /// </summary>
    /// <param name="range">What to watch. Only keys in the cache's range are reported.</param>
    /// <param name="options">Start revision and filters; null for all changes from now on.</param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>
    /// One batch for each revision that changed the range, in order and without gaps. To continue after a view, start at
    /// <see cref="EtcdCacheView.Revision"/> + 1.
    /// </returns>
    /// <exception cref="EtcdCompactedException">
    /// The cache no longer has the history that is needed; see <see cref="EtcdCacheWatchOptions.OnCompaction"/>.
    /// </exception>
    /// <exception cref="EtcdException">The cache's own watch has failed permanently.</exception>
    /// <exception cref="ObjectDisposedException">The cache was disposed of.</exception>
    /// <example>
    /// <code>
    /// EtcdCacheView view = cache.Current;
    /// Show(view);
    /// var changes = new EtcdCacheWatchOptions { StartRevision = view.Revision + 1 };
    /// await foreach (EtcdWatchBatch batch in cache.WatchAsync(EtcdRange.Prefix("config/web/"), changes, stopping))
    ///     foreach (EtcdWatchEvent change in batch.Events)
    ///         Console.WriteLine($"{batch.Revision}: {change.Type} {change.Key}");
    /// </code>
    /// </example>
    public async IAsyncEnumerable<EtcdWatchBatch> WatchAsync(
        EtcdRange range, EtcdCacheWatchOptions? options = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        if (range.Start.IsEmpty)
            throw new ArgumentException("A key must not be empty.", nameof(range));
        options ??= new EtcdCacheWatchOptions();
        ArgumentOutOfRangeException.ThrowIfNegative(options.StartRevision, nameof(options));
        long? place = null;
        long next = options.StartRevision;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            HistoryChunk portion = Take(place, next);
            if (portion.LostUpTo is { } floor)
            {
                if (options.OnCompaction == EtcdCompactionPolicy.Throw)
                    throw Compacted(floor);
                place = portion.Position;
                next = portion.View.Revision + 1;
                yield return Snapshot(portion.View, range);
                continue;
            }

            place = portion.Position;
            foreach (EtcdWatchBatch batch in portion.Batches)
            {
                if (batch.Revision >= next && Filter(batch, range, options) is { } told)
                    yield return told;
            }

            if (portion.Batches.Length == 0)
                await portion.Changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private static EtcdCompactedException Compacted(long floor) => new(
        new Failure { Message = EtcdErrors.Compacted.Text, Code = EtcdErrors.Compacted.Code, ErrorId = EtcdErrorId.Compacted }, floor + 1);

    private static EtcdWatchBatch Snapshot(EtcdCacheView view, EtcdRange range) => new(
        EtcdWatchBatchKind.Snapshot,
        view.Revision,
        [.. view.Items.Where(item => range.Contains(item.Key)).Select(item => new EtcdWatchEvent(EtcdEventType.Put, item, null))])
    {
        StartsSnapshot = true,
        EndsSnapshot = true,
    };

    private static EtcdWatchBatch? Filter(EtcdWatchBatch batch, EtcdRange range, EtcdCacheWatchOptions options)
    {
        EtcdWatchEvent[] events =
        [
            .. batch.Events.Where(change => range.Contains(change.Key)
                && (change.Type == EtcdEventType.Put ? !options.NoPuts : !options.NoDeletes)),
        ];
        return events.Length == 0 ? null : events.Length == batch.Events.Count ? batch : new EtcdWatchBatch(batch.Kind, batch.Revision, events);
    }

    /// <param name="place">The reader's position in the history; null at first.</param>
    /// <param name="next">The first revision that the reader wants; 0 for changes from now on.</param>
    private HistoryChunk Take(long? place, long next)
    {
        lock (_gate)
        {
            ThrowIfFailed();
            long at = place ?? (next == 0 ? _history.End : _history.PositionOf(next));
            bool isGone = place is null ? next != 0 && next <= _history.Floor : at < _history.First;
            if (isGone)
                return new HistoryChunk(_history.End, [], _history.Floor, _current, _changed.Task);
            EtcdWatchBatch[] batches = _history.From(at, ChunkBatchesMax);
            return new HistoryChunk(at + batches.Length, batches, null, _current, _changed.Task);
        }
    }

    /// <param name="Position">The reader's next position.</param>
    /// <param name="Batches">The changes for the reader.</param>
    /// <param name="LostUpTo">The revision up to which history is lost, if the reader needs it.</param>
    /// <param name="View">The range at that moment.</param>
    /// <param name="Changed">Completes with the next change.</param>
    private readonly record struct HistoryChunk(long Position, EtcdWatchBatch[] Batches, long? LostUpTo, EtcdCacheView View, Task Changed);
}
