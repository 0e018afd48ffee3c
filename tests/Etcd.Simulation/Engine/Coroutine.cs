using System.Runtime.ExceptionServices;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Engine;

/// <summary>
/// Runs work that can be suspended inside a call, so that simulated time passes while the call is in progress. It has a thread for the
/// sake of its stack. That thread and the simulator's never run at the same time, so a run stays deterministic.
/// </summary>
internal sealed class Coroutine : IDisposable
{
    private readonly SemaphoreSlim _resumed = new(0);
    private readonly SemaphoreSlim _yielded = new(0);
    private readonly Thread _thread;
    private Action? _work;
    private SynchronizationContext? _context;
    private ExceptionDispatchInfo? _failure;
    private bool _isDisposed;

    public Coroutine()
    {
        _thread = new Thread(Loop) { IsBackground = true, Name = "sim-coroutine" };
        _thread.UnsafeStart();
    }

    /// <summary>Whether the caller is this coroutine's work.</summary>
    public bool IsCurrent => Thread.CurrentThread == _thread;

    /// <summary>Runs work until it returns or is suspended, and rethrows its exception.</summary>
    public void Run(Action work)
    {
        _work = work;
        Resume();
    }

    /// <summary>Continues suspended work, with the same contract as <see cref="Run"/>.</summary>
    public void Resume()
    {
        _context = SynchronizationContext.Current;
        _resumed.Release();
        _yielded.Wait();
        Interlocked.Exchange(ref _failure, null)?.Throw();
    }

    /// <summary>Called by the work: returns control to the simulator until <see cref="Resume"/>.</summary>
    /// <exception cref="ObjectDisposedException">The work will not be resumed and must unwind.</exception>
    public void Suspend()
    {
        if (!_isDisposed)
            _yielded.Release();

        ObjectDisposedException.ThrowIf(!WaitForTurn(), this);
    }

    /// <summary>Unwinds suspended work and ends the thread.</summary>
    public void Dispose()
    {
        _isDisposed = true;
        _resumed.Release();
        _thread.Join();
        _resumed.Dispose();
        _yielded.Dispose();
    }

    private bool WaitForTurn()
    {
        if (!_isDisposed)
            _resumed.Wait();

        SynchronizationContext.SetSynchronizationContext(_context);
        return !_isDisposed;
    }

    private void Loop()
    {
        while (WaitForTurn())
        {
            try
            {
                ThreadPoolChecker.Check(_work!);
            }
            catch (Exception e)
            {
                _failure = ExceptionDispatchInfo.Capture(e);
            }

            _yielded.Release();
        }
    }
}
