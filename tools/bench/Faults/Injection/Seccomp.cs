using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Bench.Faults.Injection;

/// <summary>
/// Suspends system calls until a listener lets them continue; see seccomp_unotify(2). Unlike LD_PRELOAD, this also works for Go programs.
/// </summary>
internal static unsafe partial class Seccomp
{
    private const int SetModeFilter = 1;
    private const int FlagNewListener = 8;

    // As with a real disk, only a fatal signal interrupts the wait.
    private const int FlagWaitKillable = 32;

    private const ushort LoadCallNumber = 0x20;
    private const ushort JumpIfEqual = 0x15;
    private const ushort Return = 0x06;
    private const uint Allow = 0x7FFF0000;
    private const uint Notify = 0x7FC00000;
    private const uint ReceiveRequest = 0xC0502100;
    private const uint SendRequest = 0xC0182101;
    private const uint FlagContinue = 1;
    private const short PollIn = 1;

    public static bool IsSupported => RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    /// <summary>Filters the calling thread for the rest of its life, and every process that it starts. Returns the listener.</summary>
    public static SafeFileHandle Intercept(DiskCalls calls)
    {
        bool x64 = RuntimeInformation.ProcessArchitecture == Architecture.X64;
        uint[] numbers = (calls, x64) switch
        {
            (DiskCalls.Sync, true) => [74, 75],
            (DiskCalls.Sync, false) => [82, 83],
            (_, true) => [1, 20, 18, 296, 328],
            (_, false) => [64, 66, 68, 70, 287],
        };
        Instruction[] filter =
        [
            new(LoadCallNumber, 0, 0, 0),
            .. numbers.Select((number, i) => new Instruction(JumpIfEqual, (byte)(numbers.Length - i), 0, number)),
            new(Return, 0, 0, Allow),
            new(Return, 0, 0, Notify),
        ];
        int seccomp = x64 ? 317 : 277;
        fixed (Instruction* first = filter)
        {
            var program = new FilterProgram((ushort)filter.Length, (nint)first);
            nint listener = SystemCall(seccomp, SetModeFilter, FlagNewListener | FlagWaitKillable, &program);
            return listener >= 0
                ? new SafeFileHandle(listener, ownsHandle: true)
                : throw new SetupException($"Disk faults need seccomp notifications (Linux 5.19): {Marshal.GetLastPInvokeErrorMessage()}.");
        }
    }

    /// <summary>Waits for the next suspended call; null if none came in time.</summary>
    public static SuspendedCall? Receive(SafeFileHandle listener, TimeSpan timeout)
    {
        var entry = new PollEntry((int)listener.DangerousGetHandle(), PollIn, 0);
        if (Poll(&entry, 1, (int)Math.Ceiling(timeout.TotalMilliseconds)) <= 0)
            return null;
        if ((entry.ReturnedEvents & PollIn) == 0)
        {
            // The process has ended, so poll no longer blocks.
            Thread.Sleep(timeout);
            return null;
        }

        SuspendedCall call = default;
        return Control(listener, ReceiveRequest, &call) == 0 ? call : null;
    }

    /// <summary>Lets the kernel execute the call, unless its process has ended.</summary>
    public static void Continue(SafeFileHandle listener, SuspendedCall call)
    {
        var response = new Response(call.Id, 0, 0, FlagContinue);
        _ = Control(listener, SendRequest, &response);
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint SystemCall(nint number, nint operation, nint flags, void* argument);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(SafeFileHandle handle, nuint request, void* argument);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(void* entries, nuint count, int milliseconds);

    /// <summary>struct seccomp_notif, for a call whose first argument is a file descriptor.</summary>
    [StructLayout(LayoutKind.Explicit, Size = 80)]
    internal readonly record struct SuspendedCall(
        [field: FieldOffset(0)] ulong Id, [field: FieldOffset(8)] int ThreadId, [field: FieldOffset(32)] int Descriptor);

    // These mirror sock_filter, sock_fprog, seccomp_notif_resp and pollfd.
    private readonly record struct Instruction(ushort Code, byte SkipIfTrue, byte SkipIfFalse, uint Operand);

    private readonly record struct FilterProgram(ushort Length, nint Instructions);

    private readonly record struct Response(ulong Id, long Value, int Error, uint Flags);

    private readonly record struct PollEntry(int Descriptor, short Events, short ReturnedEvents);
}
