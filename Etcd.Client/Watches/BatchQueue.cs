using System.Threading.Tasks.Sources;

namespace Etcd.Client;

/// <summary>
/// The batches that a watch has buffered for its reader. The hub adds them under its lock; one reader at a time takes them, from any thread. Waiting
/// allocates nothing. A wait never completes on the adding thread, because readers run application code.
/// </summary>
/// <param name="eventsMax">The number of events from which the queue is full.</param>
/// <param name="bytesMax">The number of bytes from which the queue is full.</param>
/// <param name="wakes">Wakes the reader.</param>
internal sealed class BatchQueue(int eventsMax, long bytesMax, WatchReaderScheduler wakes) : IValueTaskSource<EtcdWatchBatch?>
{
    // The reader takes several batches at a time, to lock less often. They no longer count towards the limits, so they are few and small.
    private const int TakenMax = 32;
    private const int TakenBytesMax = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Queue<EtcdWatchBatch> _batches = [];

    // Invariant: the thread that clears _readerWaits sets the outcome and has the reader woken exactly once. Only the reader starts the next wait.
    private ManualResetValueTaskSourceCore<EtcdWatchBatch?> _wait;
    private bool _readerWaits;
    private EtcdWatchBatch? _outcome;
    private Exception? _outcomeFailure;
    private int _events;
    private long _bytes;
    private bool _isPaused;
    private bool _hasEnded;
    private Exception? _failure;
    private OperationCanceledException? _cancelled;

    // Owned by the reader.
    private EtcdWatchBatch?[] _taken = [];
    private int _takenCount;
    private int _takenAt;

    /// <summary>Whether the queue was full and the reader has not yet taken half of it.</summary>
    public bool IsPaused
    {
        get
        {
            lock (_gate)
                return _isPaused;
        }
    }

    /// <summary>Whether there is room. If not, the queue is paused from now on.</summary>
    public bool HasRoom()
    {
        lock (_gate)
        {
            _isPaused = _events >= eventsMax || _bytes >= bytesMax;
            return !_isPaused;
        }
    }

    /// <summary>
    /// Adds batches. A waiting reader gets the first one, and continues once <see cref="WatchReaderScheduler.Start"/> is called. Ignored after the end.
    /// </summary>
    public void Add(params ReadOnlySpan<EtcdWatchBatch> batches)
    {
        lock (_gate)
        {
            if (_hasEnded || batches.IsEmpty)
                return;
            bool wakesReader = _readerWaits;
            if (wakesReader)
            {
                Settle(batches[0], null);
                batches = batches[1..];
            }

            foreach (EtcdWatchBatch batch in batches)
            {
                _batches.Enqueue(batch);
                _events += Weight(batch);
                _bytes += batch.Bytes;
            }

            if (!wakesReader)
                return;
        }

        wakes.Add(this);
    }

    /// <summary>Ends the queue. The reader gets the remaining batches, then the failure, or null if there is none.</summary>
    public void End(Exception? failure)
    {
        lock (_gate)
        {
            if (_hasEnded)
                return;
            _hasEnded = true;
            _failure = failure;
            if (!_readerWaits)
                return;
            Settle(null, failure);
        }

        wakes.Add(this);
        wakes.Start();
    }

    /// <summary>Cancels the reader: its current read and every later one fail.</summary>
    public void CancelRead(CancellationToken cancellation)
    {
        var cancelled = new OperationCanceledException(cancellation);
        lock (_gate)
        {
            _cancelled = cancelled;
            if (!_readerWaits)
                return;
            Settle(null, cancelled);
        }

        wakes.Add(this);
        wakes.Start();
    }

    /// <summary>Returns the next batch; null after the last one.</summary>
    /// <param name="caughtUp">Whether the queue was paused and has room again.</param>
    public ValueTask<EtcdWatchBatch?> ReadAsync(out bool caughtUp)
    {
        caughtUp = false;
        if (_takenAt < _takenCount && Volatile.Read(ref _cancelled) is null)
        {
            EtcdWatchBatch? taken = _taken[_takenAt];
            _taken[_takenAt++] = null;
            return new ValueTask<EtcdWatchBatch?>(taken);
        }

        lock (_gate)
        {
            if (_cancelled is not null)
                return ValueTask.FromException<EtcdWatchBatch?>(_cancelled);
            if (_batches.TryDequeue(out EtcdWatchBatch? batch))
            {
                caughtUp = Release(batch);
                TakeMore();
                return new ValueTask<EtcdWatchBatch?>(batch);
            }

            if (_hasEnded)
                return _failure is null ? default : ValueTask.FromException<EtcdWatchBatch?>(_failure);
            _wait.Reset();
            _readerWaits = true;
            return new ValueTask<EtcdWatchBatch?>(this, _wait.Version);
        }
    }

    /// <summary>Runs the reader on this thread until its next wait. For <see cref="WatchReaderScheduler"/>.</summary>
    public void WakeReader()
    {
        (EtcdWatchBatch? outcome, Exception? failure) = (_outcome, _outcomeFailure);
        (_outcome, _outcomeFailure) = (null, null);
        if (failure is null)
            _wait.SetResult(outcome);
        else
            _wait.SetException(failure);
    }

    EtcdWatchBatch? IValueTaskSource<EtcdWatchBatch?>.GetResult(short token) => _wait.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<EtcdWatchBatch?>.GetStatus(short token) => _wait.GetStatus(token);

    void IValueTaskSource<EtcdWatchBatch?>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _wait.OnCompleted(continuation, state, token, flags);

    private void Settle(EtcdWatchBatch? outcome, Exception? failure)
    {
        _readerWaits = false;
        _outcome = outcome;
        _outcomeFailure = failure;
    }

    private void TakeMore()
    {
        (_takenAt, _takenCount) = (0, 0);
        int most = _isPaused ? 0 : Math.Min(TakenMax, eventsMax / TakenMax);
        long bytes = 0;
        while (_takenCount < most && _batches.TryPeek(out EtcdWatchBatch? next) && (bytes += next.Bytes) <= TakenBytesMax)
        {
            if (_taken.Length == 0)
                _taken = new EtcdWatchBatch?[TakenMax];
            _taken[_takenCount++] = _batches.Dequeue();
            Release(next);
        }
    }

    private static int Weight(EtcdWatchBatch batch) => Math.Max(1, batch.Events.Count);

    private bool Release(EtcdWatchBatch batch)
    {
        _events -= Weight(batch);
        _bytes -= batch.Bytes;
        bool caughtUp = _isPaused && _events <= eventsMax / 2 && _bytes <= bytesMax / 2;
        if (caughtUp)
            _isPaused = false;
        return caughtUp;
    }
}
