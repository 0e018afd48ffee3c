using System.Runtime.InteropServices;

namespace Etcd.Server.Hosting;

/// <summary>Handles the events that a Go program sees as SIGINT or SIGTERM, until disposed. The command-line tools compile this file too.</summary>
internal sealed class StopSignals : IDisposable
{
    private const int SigInt = 2;
    private const nint SigDefault = 0;
    private const nint SigIgnore = 1;

    private readonly TaskCompletionSource _disposed = new();
    private readonly Func<string, bool> _stop;
    private readonly PosixSignalRegistration[] _registrations;

    /// <summary>Registers the handlers.</summary>
    /// <param name="stop">Gets Go's name for the signal. Returns false to let the signal end the process immediately.</param>
    public StopSignals(Func<string, bool> stop)
    {
        _stop = stop;
        // On Windows, SIGQUIT is Ctrl+Break, the only event that can be sent to one process group, and SIGHUP is the closing of the console.
        PosixSignal[] signals = OperatingSystem.IsWindows()
            ? [PosixSignal.SIGINT, PosixSignal.SIGTERM, PosixSignal.SIGQUIT, PosixSignal.SIGHUP]
            : [PosixSignal.SIGINT, PosixSignal.SIGTERM];
        _registrations = Array.ConvertAll(signals, signal => PosixSignalRegistration.Create(signal, OnSignal));
    }

    /// <summary>
    /// A script's background jobs start with SIGINT ignored, and unlike Go, .NET then never handles it. .NET checks only once, so call this before
    /// using the console, child processes or signals.
    /// </summary>
    public static void StopIgnoringInterrupt()
    {
        // Larger than struct sigaction, which starts with the handler on Linux and macOS.
        nint[] action = new nint[64];
        if (!OperatingSystem.IsWindows() && GetAction(SigInt, 0, action) == 0 && action[0] == SigIgnore)
            _ = SetHandler(SigInt, SigDefault);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _disposed.TrySetResult();
        foreach (PosixSignalRegistration registration in _registrations)
            registration.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        bool isInterrupt = context.Signal is PosixSignal.SIGINT or PosixSignal.SIGQUIT;
        context.Cancel = _stop(isInterrupt ? "interrupt" : "terminated");
        // After these events, Windows ends the process when the handler returns, or after its own timeout (see HandlerRoutine).
        if (OperatingSystem.IsWindows() && !isInterrupt)
            _disposed.Task.Wait();
    }

    [DllImport("libc", EntryPoint = "sigaction")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int GetAction(int signal, nint replacement, [Out] nint[] current);

    [DllImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern nint SetHandler(int signal, nint handler);
}
