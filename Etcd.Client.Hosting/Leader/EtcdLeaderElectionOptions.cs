namespace Etcd.Client.Hosting;

/// <summary>Options for taking part in an election.</summary>
public sealed class EtcdLeaderElectionOptions : ISessionOptions
{
    private const int StopPart = 6;

    private TimeSpan? _stopTimeout;

    /// <summary>The value that this instance proclaims when it leads. The default is the machine's name and the process id.</summary>
    public string Candidate { get; set; } = $"{Environment.MachineName}/{Environment.ProcessId}";

    /// <summary>
    /// The lease's time to live: the longest time that the other instances wait for a leader that has died. It also determines
    /// which etcd outages a leader survives: with the default <see cref="StopTimeout"/>, those of up to two thirds of this time.
    /// Raise it to survive longer outages, or lower it to replace a dead leader sooner. In whole seconds; the default is 12
    /// seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(12);

    /// <summary>
    /// How long services get to stop. If renewals fail, they are told to stop this long before the leadership can be lost. The default is a sixth of
    /// <see cref="TimeToLive"/>, which is 2 seconds. At most two thirds of it, to leave room for renewals. A longer time shortens the outages that a
    /// leader survives.
    /// </summary>
    public TimeSpan StopTimeout
    {
        get => _stopTimeout ?? TimeToLive / StopPart;
        set => _stopTimeout = value;
    }

    /// <summary>How long to wait after a failure before the next campaign. The default is one second.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The service key of the client to use; null (the default) for the client without a key.</summary>
    public string? ClientKey { get; set; }

    /// <summary>
    /// Whether other services use the same name on purpose. Unless all of them set this option, the logs, the health check and the
    /// status report a name clash.
    /// </summary>
    public bool IsShared { get; set; }

    /// <summary>
    /// How long to wait for the application to start before campaigning anyway: up to a day, or
    /// <see cref="Timeout.InfiniteTimeSpan"/>. Set it to zero if the application's startup waits for a leader. With null (the
    /// default), the instance waits 15 seconds and then campaigns as soon as there is no leader, so that such a startup cannot
    /// deadlock.
    /// </summary>
    public TimeSpan? StartupWait { get; set; }

    IEnumerable<string> ISessionOptions.FindProblems()
    {
        if (Candidate is null)
            yield return "Candidate must not be null.";
        if (TimeToLive < TimeSpan.FromSeconds(1))
            yield return "TimeToLive must be at least a second.";
        if (StopTimeout <= TimeSpan.Zero || StopTimeout > TimeToLive * 2 / 3)
            yield return "StopTimeout must be positive, and at most two thirds of TimeToLive.";
        if (RetryDelay < TimeSpan.Zero)
            yield return "RetryDelay must not be negative.";
    }
}
