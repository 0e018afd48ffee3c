namespace Aspire.Hosting.Run;

/// <summary>
/// Shows in a member's state that its process has stopped serving. Aspire's health check would notice that only after up to 30 seconds.
/// It does cover a process that has not served yet. Not thread-safe.
/// </summary>
internal sealed class MemberState
{
    /// <summary>The member responds, but is stalled or has no leader.</summary>
    public const string Unhealthy = "Unhealthy";

    /// <summary>The process exists, but does not respond.</summary>
    public const string NotResponding = "Not responding";

    // A single report may fall into an ordinary election.
    private const int BadReportsMin = 2;

    private int? _servedProcess;
    private int _badReports;

    /// <summary>Whether a state is that of a running process which the AppHost has not paused.</summary>
    public static bool IsRunning(string? state) => state == KnownResourceStates.Running || state is Unhealthy or NotResponding;

    /// <summary>Whether a state is that of a running or paused process.</summary>
    public static bool IsAlive(string? state) => IsRunning(state) || state == MemberProcess.Paused;

    /// <summary>Returns the snapshot with the state that follows from the next report.</summary>
    public CustomResourceSnapshot Update(CustomResourceSnapshot snapshot, MemberReport report)
    {
        int? process = MemberProcess.IdOf(snapshot);
        (_servedProcess, _badReports) = report.Serves ? (process, 0) : (_servedProcess, _badReports + 1);
        if (!IsRunning(snapshot.State?.Text))
            return snapshot;

        if (_badReports >= BadReportsMin && process is not null && process == _servedProcess)
            return snapshot with { State = new(report.Responds ? Unhealthy : NotResponding, KnownResourceStateStyles.Error) };

        return snapshot.State?.Text == KnownResourceStates.Running ? snapshot : snapshot with { State = KnownResourceStates.Running };
    }
}
