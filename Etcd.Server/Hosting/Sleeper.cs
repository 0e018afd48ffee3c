using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Server.Hosting;

/// <summary>
/// Lets a thread sleep until another one wakes it. A wake-up is remembered if nobody sleeps yet; several may merge into one. Wake-ups can be
/// spurious, so the thread must look for work each time.
/// </summary>
internal abstract class Sleeper : IDisposable
{
    /// <summary>Creates the fastest kind that the system offers.</summary>
    public static Sleeper Create() => (Sleeper?)EventFileSleeper.TryCreate() ?? new MonitorSleeper();

    /// <summary>Sleeps until woken, or for the given time at most. One thread at a time.</summary>
    public abstract void Sleep(TimeSpan atMost);

    /// <summary>Wakes the sleeping thread, or cancels the next sleep. Any thread.</summary>
    public abstract void Wake();

    /// <inheritdoc/>
    public abstract void Dispose();

    /// <summary>Rounds up: a thread that wakes too early would spin through the rest of the millisecond.</summary>
    protected static int Milliseconds(TimeSpan time) =>
        time < TimeSpan.Zero ? Timeout.Infinite : (int)Math.Min(int.MaxValue, Math.Ceiling(time.TotalMilliseconds));
}

/// <summary>
/// An eventfd(2) of Linux. Waking is one system call without a lock, so a thread that was preempted on its way to sleep does not block its waker, for
/// example the apply thread.
/// </summary>
internal sealed partial class EventFileSleeper : Sleeper
{
    // EFD_CLOEXEC, POLLIN.
    private const int Flags = 0x80000;
    private const short Readable = 1;

    private readonly SafeFileHandle _file;

    private EventFileSleeper(SafeFileHandle file) => _file = file;

    /// <summary>Returns null if the system provides none.</summary>
    public static EventFileSleeper? TryCreate()
    {
        if (!OperatingSystem.IsLinux())
            return null;

        int file = CreateEvent(0, Flags);
        return file < 0 ? null : new EventFileSleeper(new SafeFileHandle(file, ownsHandle: true));
    }

    /// <inheritdoc/>
    public override void Sleep(TimeSpan atMost)
    {
        bool isHeld = false;
        try
        {
            _file.DangerousAddRef(ref isHeld);
            int file = (int)_file.DangerousGetHandle();
            var wanted = new PollEntry { File = file, Events = Readable };
            // The read waits for a wake-up and resets the counter. Only a time limit needs a second system call.
            if (atMost < TimeSpan.Zero || Poll(ref wanted, 1, Milliseconds(atMost)) > 0)
                Read(file, out _, sizeof(ulong));
        }
        finally
        {
            if (isHeld)
                _file.DangerousRelease();
        }
    }

    /// <inheritdoc/>
    public override void Wake()
    {
        ulong one = 1;
        try
        {
            Write(_file, ref one, sizeof(ulong));
        }
        catch (ObjectDisposedException)
        {
            // The sleeping thread ended by itself and disposed the file while this one was about to wake it.
        }
    }

    /// <inheritdoc/>
    public override void Dispose() => _file.Dispose();

    [LibraryImport("libc", EntryPoint = "eventfd")]
    private static partial int CreateEvent(uint initial, int flags);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollEntry entries, nuint count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "read")]
    private static partial nint Read(int file, out ulong value, nuint bytes);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(SafeFileHandle file, ref ulong value, nuint bytes);

    /// <summary>struct pollfd.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct PollEntry
    {
        public int File;
        public short Events;
        public short Found;
    }
}

/// <summary>For systems other than Linux.</summary>
internal sealed class MonitorSleeper : Sleeper
{
    private readonly SemaphoreSlim _wakes = new(0);

    /// <inheritdoc/>
    public override void Sleep(TimeSpan atMost) => _wakes.Wait(Milliseconds(atMost));

    /// <inheritdoc/>
    public override void Wake() => _wakes.Release();

    /// <inheritdoc/>
    public override void Dispose() => _wakes.Dispose();
}
