namespace Aspire.Hosting.Run;

/// <summary>
/// Suspends and resumes a member's process. A suspended process keeps its connections but never responds, like a machine that hangs.
/// </summary>
internal static class MemberProcess
{
    /// <summary>The state that a suspended member has in the dashboard.</summary>
    public const string Paused = "Paused";

    private const string PidProperty = "executable.pid";

    // On Windows, a process that is suspended twice would stay suspended after one resume.
    private static readonly Lock Gate = new();

    /// <exception cref="DistributedApplicationException">It has no process.</exception>
    public static async Task PauseAsync(EtcdMemberResource member, ResourceNotificationService notifications)
    {
        lock (Gate)
        {
            if (!member.IsPaused && !Apply(member, notifications, ProcessSuspension.TrySuspend))
                throw new DistributedApplicationException($"{member.Name} has no process that could be paused.");

            member.IsPaused = true;
        }

        await ShowAsync(member, notifications);
    }

    /// <summary>Resumes the member. Does nothing if its process is gone.</summary>
    public static async Task ResumeAsync(EtcdMemberResource member, ResourceNotificationService notifications)
    {
        lock (Gate)
        {
            Apply(member, notifications, ProcessSuspension.TryResume);
            member.IsPaused = false;
        }

        await ShowAsync(member, notifications);
    }

    /// <summary>Corrects the state that the dashboard shows: the orchestrator does not know that the process is suspended.</summary>
    public static Task ShowAsync(EtcdMemberResource member, ResourceNotificationService notifications) => notifications.PublishUpdateAsync(member, s =>
    {
        string? shown = s.State?.Text;
        return member.IsPaused && MemberState.IsRunning(shown) ? s with { State = new ResourceStateSnapshot(Paused, KnownResourceStateStyles.Warn) }
            : !member.IsPaused && shown == Paused ? s with { State = KnownResourceStates.Running }
            : s;
    });

    /// <summary>
    /// A member's process ID; null if it has no running process. An exited process's ID may belong to another program by now.
    /// </summary>
    public static int? IdOf(CustomResourceSnapshot member) =>
        !KnownResourceStates.TerminalStates.Contains(member.State?.Text)
        && member.Properties.FirstOrDefault(static p => p.Name == PidProperty)?.Value is int process and > 1 ? process : null;

    private static bool Apply(EtcdMemberResource member, ResourceNotificationService notifications, Func<int, bool> change) =>
        notifications.TryGetCurrentState(member.Name, out ResourceEvent? now)
        && IdOf(now.Snapshot) is { } process
        && change(process);
}
