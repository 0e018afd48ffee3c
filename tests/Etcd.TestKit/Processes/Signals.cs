using System.ComponentModel;
using System.Runtime.InteropServices;
using Xunit;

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

/// <summary>Sends signals to processes, on Linux and macOS. On Windows, it skips the test.</summary>
internal static class Signals
{
    /// <summary>Sends the signal to the process only, not to its group.</summary>
    public static void Send(int processId, Signal signal)
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Windows has no signals.");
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
}
