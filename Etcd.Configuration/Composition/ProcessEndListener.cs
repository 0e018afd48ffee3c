namespace Etcd.Configuration.Composition;

/// <summary>
/// Lets a process that started with a candidate report how it ends. Otherwise a rollout would learn of a crash only when the report
/// expires, and would take a tool that exits without stopping a host for a crash.
/// </summary>
internal sealed class ProcessEndListener : IDisposable
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(5);

    private readonly Func<string?, Task> _report;

    /// <param name="report">Gets the failure, or null for a normal exit.</param>
    public ProcessEndListener(Func<string?, Task> report)
    {
        _report = report;
        AppDomain.CurrentDomain.UnhandledException += OnCrash;
        AppDomain.CurrentDomain.ProcessExit += OnExit;
    }

    public void Dispose()
    {
        AppDomain.CurrentDomain.UnhandledException -= OnCrash;
        AppDomain.CurrentDomain.ProcessExit -= OnExit;
    }

    private void OnCrash(object sender, UnhandledExceptionEventArgs e) =>
        Report(e.ExceptionObject is Exception failure ? $"It crashed with {FailureCause.Of(failure)}." : "It crashed.");

    private void OnExit(object? sender, EventArgs e) => Report(Environment.ExitCode == 0 ? null : $"It exited with code {Environment.ExitCode}.");

    private void Report(string? failure) => Task.WaitAny([Task.Run(() => _report(failure))], WaitMax);
}
