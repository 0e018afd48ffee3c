using System.Diagnostics;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Bench.Faults.Injection;

/// <summary>Delays one process's system calls on the files of its data directory. Calls on sockets and other files continue at once.</summary>
internal sealed class SlowDisk : IDisposable
{
    // How soon the thread notices a shorter delay, or the end.
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(50);

    private readonly Queue<(Seccomp.SuspendedCall Call, long Since)> _held = new();
    private readonly DiskCalls _calls;
    private readonly string _pathSegment;
    private readonly Thread _thread;
    private volatile SafeFileHandle? _listener;
    private volatile bool _ending;
    private long _delayTicks;
    private int _delayedCalls;

    public SlowDisk(DiskCalls calls, string dataDirectory)
    {
        _calls = calls;
        // Not the whole path: /proc shows it with symbolic links resolved.
        _pathSegment = $"/{Path.GetFileName(dataDirectory)}/";
        // Started here, because a thread started by Attach would inherit the filter.
        _thread = new Thread(Run) { IsBackground = true, Name = "slow disk" };
        _thread.Start();
    }

    /// <summary>How long each call is held. A change also applies to the calls that are already waiting.</summary>
    public TimeSpan Delay
    {
        get => new(Volatile.Read(ref _delayTicks));
        set => Volatile.Write(ref _delayTicks, value.Ticks);
    }

    public int DelayedCalls => Volatile.Read(ref _delayedCalls);

    /// <summary>Call this once, on a thread that then starts the process and ends.</summary>
    public void Attach() => _listener = Seccomp.Intercept(_calls);

    public void Dispose()
    {
        _ending = true;
        _thread.Join();
        _listener?.Dispose();
    }

    private void Run()
    {
        SpinWait.SpinUntil(() => _ending || _listener is not null);
        while (!_ending && _listener is { } listener)
        {
            if (Seccomp.Receive(listener, ReleaseDueCalls(listener)) is not { } call)
                continue;
            if (Delay > TimeSpan.Zero && IsOnDataFile(call))
            {
                _held.Enqueue((call, Stopwatch.GetTimestamp()));
                Interlocked.Increment(ref _delayedCalls);
            }
            else
            {
                Seccomp.Continue(listener, call);
            }
        }
    }

    // Returns the time until the next check.
    private TimeSpan ReleaseDueCalls(SafeFileHandle listener)
    {
        while (_held.Count > 0)
        {
            TimeSpan left = Delay - Stopwatch.GetElapsedTime(_held.Peek().Since);
            if (left > TimeSpan.Zero)
                return left < WaitMax ? left : WaitMax;
            Seccomp.Continue(listener, _held.Dequeue().Call);
        }

        return WaitMax;
    }

    private bool IsOnDataFile(Seccomp.SuspendedCall call) =>
        $"{new FileInfo($"/proc/{call.ThreadId}/fd/{call.Descriptor}").LinkTarget}/".Contains(_pathSegment, StringComparison.Ordinal);
}
