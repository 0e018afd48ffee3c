using System.Collections.Concurrent;

namespace Etcd.Client;

/// <summary>
/// Resumes the readers of many watches on the thread pool. One put may concern thousands of watches, and a work item for each
/// would cost more than the event itself. So one work item resumes all ready readers, and the stream's reader calls
/// <see cref="Start"/> once it has drained the responses that have arrived.
/// <para>More work items are added if readers have been waiting for some time: up to one per processor under load, and beyond
/// that only if there is no progress at all, because readers run application code that may block. Adding them immediately would
/// wake pool threads that find nothing to do, which triples the CPU time per event at a thousand watches.</para>
/// </summary>
internal sealed class WatchReaderScheduler(TimeProvider time) : IThreadPoolWorkItem
{
    // After this many readers, return the thread to the pool for other work.
    private const int ReadersPerWorkItemMax = 64;

    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(2);
    private static readonly int BusyMax = Environment.ProcessorCount;

    private readonly ConcurrentQueue<BatchQueue> _ready = new();

    // Work items that are queued or running.
    private int _items;
    private int _isWatched;
    private long _woken;
    private long _wokenBefore;

    /// <summary>Marks a queue's reader as ready; it resumes once <see cref="Start"/> is called.</summary>
    public void Add(BatchQueue queue) => _ready.Enqueue(queue);

    /// <summary>Resumes the ready readers, never on this thread.</summary>
    public void Start()
    {
        if (_ready.IsEmpty)
            return;
        // No timer for a single reader: it cannot hold up others. If one is added while it runs, that call finds the work item and starts the timer.
        bool isAlone = _ready.Count == 1;
        if (Interlocked.CompareExchange(ref _items, 1, 0) == 0)
        {
            Queue();
            if (isAlone)
                return;
        }

        Watch();
    }

    void IThreadPoolWorkItem.Execute()
    {
        for (int i = 0; i < ReadersPerWorkItemMax && _ready.TryDequeue(out BatchQueue? next); i++)
        {
            next.WakeReader();
            Interlocked.Increment(ref _woken);
        }

        if (!_ready.IsEmpty)
        {
            Queue();
        }
        else if (Interlocked.Decrement(ref _items) == 0)
        {
            // A reader added after the last check saw this work item running and relied on it.
            Start();
        }
    }

    private void Watch()
    {
        if (Interlocked.Exchange(ref _isWatched, 1) == 0)
            _ = WatchAsync();
    }

    private async Task WatchAsync()
    {
        await Task.Delay(Patience, time).ConfigureAwait(false);
        Interlocked.Exchange(ref _isWatched, 0);
        long woken = Interlocked.Read(ref _woken);
        bool standsStill = woken == Interlocked.Exchange(ref _wokenBefore, woken);
        if (_ready.IsEmpty)
            return;
        if (standsStill || Volatile.Read(ref _items) < BusyMax)
        {
            Interlocked.Increment(ref _items);
            Queue();
        }

        Watch();
    }

    private void Queue() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
}
