using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Etcd.TestKit.Processes;

/// <summary>The signals that tests send, with Linux's numbers.</summary>
internal enum Signal
{
    Interrupt = 2,
    Kill = 9,
    Terminate = 15,
    Continue = 18,
    Stop = 19,
}

/// <summary>Sends signals to processes, on Linux and macOS.</summary>
internal static class Signals
{
    // Background processes of a shell ignore Ctrl+C, and so do their children, which may include this test run.
    private static readonly Lazy<bool> IgnoresInterrupt = new(static () => OperatingSystem.IsLinux() && File.ReadLines("/proc/self/status")
        .Where(static line => line.StartsWith("SigIgn:", StringComparison.Ordinal))
        .Any(static line => (Convert.ToUInt64(line[7..].Trim(), 16) & (1UL << ((int)Signal.Interrupt - 1))) != 0));

    /// <summary>Makes <see cref="Signal.Interrupt"/> reach the processes that are started from now on.</summary>
    public static void StopIgnoringInterrupt()
    {
        const nint DefaultAction = 0;
        if (IgnoresInterrupt.Value)
            _ = SetHandler((int)Signal.Interrupt, DefaultAction);
    }

    /// <summary>Sends the signal to the process only, not to its group.</summary>
    public static void Send(int processId, Signal signal)
    {
        int number = signal switch
        {
            Signal.Stop when OperatingSystem.IsMacOS() => 17,
            Signal.Continue when OperatingSystem.IsMacOS() => 19,
            _ => (int)signal,
        };
        if (Kill(processId, number) != 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    [DllImport("libc", EntryPoint = "kill", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Kill(int process, int signal);

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint SetHandler(int signal, nint handler);
}
