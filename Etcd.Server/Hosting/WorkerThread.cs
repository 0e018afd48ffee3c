using Etcd.Server.Io.Os;

namespace Etcd.Server.Hosting;

/// <summary>
/// A dedicated thread that calls a step function until it reports no more work, and then sleeps until woken. Waking is cheap if the
/// thread is not asleep.
/// </summary>
internal sealed class WorkerThread : IDisposable
{
    private const int Working = 0;
    private const int Woken = 1;
    private const int Asleep = 2;

    // A system wait is limited to 24 days, but a flag may ask for more. Waking too early does no harm.
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(1);

    private readonly Func<TimeSpan> _step;
    private readonly Thread _thread;

    // A semaphore would spin before it sleeps.
    private readonly AutoResetEvent _wake = new(initialState: false);
    private int _state = Woken;
    private volatile bool _stopping;

    /// <summary>Creates the thread; <see cref="Start"/> starts it.</summary>
    /// <param name="name">Shown by tools that list threads.</param>
    /// <param name="step">
    /// Does the next piece of work and returns when to call it again unless woken earlier: zero if there is more,
    /// <see cref="Timeout.InfiniteTimeSpan"/> if only a wake-up brings more.
    /// </param>
    public WorkerThread(string name, Func<TimeSpan> step)
    {
        _step = step;
        _thread = new Thread(Run) { Name = name, IsBackground = true };
    }

    /// <summary>Whether the thread yields to other threads when the CPUs are busy.</summary>
    public bool IsBackgroundWork { get; init; }

    public void Start() => _thread.Start();

    /// <summary>Signals that there is work. Any thread.</summary>
    public void Wake()
    {
        // Exchange without reading first: the thread that sees the new state must also see the caller's work.
        if (Interlocked.Exchange(ref _state, Woken) != Asleep)
            return;

        try
        {
            _wake.Set();
        }
        catch (ObjectDisposedException)
        {
            // The thread has timed out and ended meanwhile.
        }
    }

    /// <summary>Ends the thread after its current step and waits for it.</summary>
    public void Dispose()
    {
        _stopping = true;
        Wake();
        if (_thread.IsAlive && _thread != Thread.CurrentThread)
            _thread.Join();

        _wake.Dispose();
    }

    // Rounds up: a thread that wakes too early would spin through the rest of the millisecond.
    private static int Milliseconds(TimeSpan time) => time < TimeSpan.Zero ? Timeout.Infinite : (int)Math.Ceiling(time.TotalMilliseconds);

    private void Run()
    {
        if (IsBackgroundWork)
        {
            Thread.CurrentThread.Priority = ThreadPriority.BelowNormal;
            if (!OperatingSystem.IsWindows())
                Unix.LowerThreadPriority();
        }

        while (!_stopping)
        {
            // Reset the state before looking for work: a producer that adds work after this sets it again, which prevents the sleep.
            Interlocked.Exchange(ref _state, Working);
            TimeSpan next;
            do
            {
                next = _step();
            }
            while (next == TimeSpan.Zero && !_stopping);

            if (!_stopping && Interlocked.CompareExchange(ref _state, Asleep, Working) == Working)
                _wake.WaitOne(Milliseconds(next < WaitMax ? next : WaitMax));
        }
    }
}
