using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Etcd.Bench.Faults.Injection;

/// <summary>
/// An anonymous Linux network namespace. The kernel removes it, with its links and rules, once its last handle and process are gone.
/// </summary>
internal sealed partial class NetworkNamespace : IDisposable
{
    private const int CloneNewNet = 0x40000000;

    private readonly SafeFileHandle _handle = OnNewThread(() =>
        Unshare(CloneNewNet) == 0 ? File.OpenHandle("/proc/thread-self/ns/net") : throw Failure("create"));

    /// <summary>The path by which other processes refer to it.</summary>
    public string Path => $"/proc/{Environment.ProcessId}/fd/{_handle.DangerousGetHandle()}";

    /// <summary>Calls a function on a short-lived thread in the namespace. The sockets and processes that it creates stay there.</summary>
    public T Enter<T>(Func<T> create) => OnNewThread(() => SetNamespace(_handle, CloneNewNet) == 0 ? create() : throw Failure("enter"));

    /// <summary>Runs a program in the namespace, and returns its output.</summary>
    public async Task<string> RunAsync(string program, string arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using Process process = Enter(() => Process.Start(start)!);
        string[] output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return process.ExitCode == 0 ? output[0] : throw new SetupException($"`{program} {arguments}` failed: {output[1].Trim()}");
    }

    public void Dispose() => _handle.Dispose();

    /// <summary>A namespace and a seccomp filter are attributes of a thread, so a pool thread must never change them.</summary>
    public static T OnNewThread<T>(Func<T> function)
    {
        // The task only carries the result or the exception.
        var task = new Task<T>(function);
        var thread = new Thread(() => task.RunSynchronously(TaskScheduler.Default));
        thread.Start();
        thread.Join();
        return task.GetAwaiter().GetResult();
    }

    private static SetupException Failure(string verb) =>
        new($"Cannot {verb} a network namespace: {Marshal.GetLastPInvokeErrorMessage()}. A container needs CAP_SYS_ADMIN and CAP_NET_ADMIN.");

    [LibraryImport("libc", EntryPoint = "unshare", SetLastError = true)]
    private static partial int Unshare(int flags);

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static partial int SetNamespace(SafeFileHandle handle, int type);
}
