namespace Etcd.Client.Hosting;

/// <summary>
/// Options for a schedule. By default, runs neither overlap nor repeat, and a single run makes up for the occurrences missed
/// during an outage.
/// </summary>
public sealed class EtcdScheduleOptions : EtcdWorkOptions
{
    /// <summary>What to do about occurrences that no instance claimed in time. The default is <see cref="EtcdMissedPolicy.RunLatest"/>.</summary>
    public EtcdMissedPolicy Missed { get; set; }

    /// <summary>How late an occurrence may start before it counts as missed. At least a second; the default is one minute.</summary>
    public TimeSpan MissedAfter { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>What to do about an occurrence that is due during a run. The default is <see cref="EtcdOverlapPolicy.Skip"/>.</summary>
    public EtcdOverlapPolicy Overlap { get; set; }

    /// <summary>What to do after a crash, shutdown or lost claim during a run. The default is <see cref="EtcdInterruptionPolicy.Skip"/>.</summary>
    public EtcdInterruptionPolicy Interruption { get; set; }

    /// <summary>How long a run may take before it is cancelled, up to 30 days; null (the default) for no limit.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// Limits how long a run may continue once the application stops, up to 30 days; zero to cancel it immediately. With the default,
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/>, it gets the host's shutdown timeout, less <see cref="EtcdWorkOptions.StopTimeout"/>
    /// to stop and record its result.
    /// </summary>
    public TimeSpan ShutdownGrace { get; set; } = System.Threading.Timeout.InfiniteTimeSpan;

    internal override IEnumerable<string> FindProblems()
    {
        foreach (string problem in base.FindProblems())
            yield return problem;
        if (!Enum.IsDefined(Missed) || !Enum.IsDefined(Overlap) || !Enum.IsDefined(Interruption))
            yield return "Missed, Overlap and Interruption must be named policies.";
        if (MissedAfter < TimeSpan.FromSeconds(1))
            yield return "MissedAfter must be at least a second.";
        if (Timeout <= TimeSpan.Zero || Timeout > TimeSpan.FromDays(30))
            yield return "Timeout must be positive and at most 30 days, or null.";
        if (ShutdownGrace != System.Threading.Timeout.InfiniteTimeSpan && (ShutdownGrace < TimeSpan.Zero || ShutdownGrace > TimeSpan.FromDays(30)))
            yield return "ShutdownGrace must be between zero and 30 days, or infinite.";
    }
}

/// <summary>What a schedule does about occurrences that no instance claimed in time.</summary>
public enum EtcdMissedPolicy
{
    /// <summary>Run the latest one, and skip the others.</summary>
    RunLatest,

    /// <summary>Skip them all.</summary>
    Skip,
}

/// <summary>What a schedule does about an occurrence that is due while a run is in progress on any instance.</summary>
public enum EtcdOverlapPolicy
{
    /// <summary>Skip it.</summary>
    Skip,

    /// <summary>Start it when the run ends. If it is missed by then, <see cref="EtcdScheduleOptions.Missed"/> applies.</summary>
    Wait,

    /// <summary>Start it anyway, unless 32 runs are in progress.</summary>
    Allow,
}

/// <summary>What a schedule does after a run was interrupted.</summary>
public enum EtcdInterruptionPolicy
{
    /// <summary>
    /// Record the interruption and continue with the next occurrence. The job then starts at most once per occurrence, unless the
    /// store is restored.
    /// </summary>
    Skip,

    /// <summary>Run the occurrence again, on any instance: once after a crash, and after each shutdown. The job must be idempotent.</summary>
    RunAgain,
}
