using System.Diagnostics;
using Etcd.Server.Admission;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>On an unhandled exception: logs it, flushes the queued lines, and makes sure that the process ends.</summary>
internal static class CrashHandler
{
    // A dump of a large heap takes minutes.
    private static readonly TimeSpan ExitTimeout =
        Environment.GetEnvironmentVariable("DOTNET_DbgEnableMiniDump") == "1" ? TimeSpan.FromMinutes(10) : TimeSpan.FromSeconds(3);

    // Released when the heap is full, so that the member can still say why it stops. Its pages are never touched.
    private static byte[]? _reserve;

    /// <summary>Installs the handler for the rest of the process's life.</summary>
    /// <param name="provider">Flushes its lines when disposed of.</param>
    public static void Install(ILoggerProvider provider)
    {
        ILogger log = provider.CreateLogger(typeof(CrashHandler).FullName!);
        MemoryBudget budget = ProcessHeap.Budget;
        _reserve = GC.AllocateUninitializedArray<byte>(2 << 20);
        AppDomain.CurrentDomain.FirstChanceException += (_, thrown) =>
        {
            if (thrown.Exception is OutOfMemoryException and not InsufficientMemoryException && !HeapGuard.WillRetry && ReleaseReserve())
                HostingLogMessages.OutOfMemory(log, budget.HeapBytes, budget.LimitToRestart(budget.UsableBytes));
        };
        AppDomain.CurrentDomain.UnhandledException += (_, crash) =>
        {
            new Thread(KillLater) { Name = "etcd-crash", IsBackground = true }.Start();
            HostingLogMessages.Crashed(log, crash.ExceptionObject as Exception);
            provider.Dispose();
        };
    }

    private static bool ReleaseReserve() => Interlocked.Exchange(ref _reserve, null) is not null;

    /// <summary>The runtime prints the exception before it aborts. If stderr is blocked, the other threads would keep serving.</summary>
    private static void KillLater()
    {
        Thread.Sleep(ExitTimeout);
        using var self = Process.GetCurrentProcess();
        self.Kill();
    }
}
