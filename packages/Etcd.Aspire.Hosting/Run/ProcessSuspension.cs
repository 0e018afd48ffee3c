using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Aspire.Hosting.Run;

/// <summary>Suspends and resumes a process; false if it is gone. On Windows, each suspension needs its own resumption.</summary>
internal static class ProcessSuspension
{
    private static readonly int SigStop = OperatingSystem.IsLinux() ? 19 : 17;
    private static readonly int SigCont = OperatingSystem.IsLinux() ? 18 : 19;

    public static bool TrySuspend(int id) => OperatingSystem.IsWindows() ? TryCall(NtSuspendProcess, id) : Kill(id, SigStop) == 0;

    public static bool TryResume(int id) => OperatingSystem.IsWindows() ? TryCall(NtResumeProcess, id) : Kill(id, SigCont) == 0;

    private static bool TryCall(Func<SafeProcessHandle, int> call, int id)
    {
        try
        {
            using var process = Process.GetProcessById(id);
            return call(process.SafeHandle) >= 0;
        }
        catch (Exception e) when (e is ArgumentException or InvalidOperationException or Win32Exception)
        {
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int Kill(int process, int signal);

    // Win32 only suspends single threads, which would miss those that start meanwhile.
    [DllImport("ntdll.dll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int NtSuspendProcess(SafeProcessHandle process);

    [DllImport("ntdll.dll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static extern int NtResumeProcess(SafeProcessHandle process);
}
