namespace Etcd.Client.Hosting;

/// <summary>The options that schedules and partitions share.</summary>
public abstract class EtcdWorkOptions : ISessionOptions
{
    private const int StopPart = 6;

    private TimeSpan? _stopTimeout;

    private protected EtcdWorkOptions()
    {
    }

    /// <summary>The name under which this instance is shown. The default is the machine's name and the process id.</summary>
    public string Instance { get; set; } = $"{Environment.MachineName}/{Environment.ProcessId}";

    /// <summary>
    /// The lease's time to live: how long the other instances wait for an instance that has died. With the default
    /// <see cref="StopTimeout"/>, work continues through etcd outages of up to two thirds of this time. In whole seconds, up to a
    /// day; the default is 12 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(12);

    /// <summary>
    /// How long work may take to stop before an error is logged. If lease renewals fail, the work is told to stop this long before
    /// its claim can be lost. The default is a sixth of <see cref="TimeToLive"/>, which is 2 seconds; the maximum is half of it.
    /// </summary>
    public TimeSpan StopTimeout
    {
        get => _stopTimeout ?? TimeToLive / StopPart;
        set => _stopTimeout = value;
    }

    /// <summary>How long to wait after a failed call to etcd, and before the first restart of a partition's service. The default is one second.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>The service key of the client to use; null (the default) for the client without a key.</summary>
    public string? ClientKey { get; set; }

    /// <summary>
    /// Whether other services use the same name on purpose. Unless all of them set this option, the logs, the health check and the
    /// status report a name clash.
    /// </summary>
    public bool IsShared { get; set; }

    /// <summary>
    /// How long to wait for the application to start before taking part anyway: up to a day, or <see cref="Timeout.InfiniteTimeSpan"/>.
    /// Set zero if its startup waits for this work. With null (the default) the limit is five minutes, or 15 seconds if the starting application
    /// reads <see cref="IEtcdPartitions.Owned"/> or triggers the schedule.
    /// </summary>
    public TimeSpan? StartupWait { get; set; }

    IEnumerable<string> ISessionOptions.FindProblems() => FindProblems();

    internal virtual IEnumerable<string> FindProblems()
    {
        if (string.IsNullOrEmpty(Instance))
            yield return "Instance must not be empty.";
        if (TimeToLive < TimeSpan.FromSeconds(1) || TimeToLive > TimeSpan.FromDays(1))
            yield return "TimeToLive must be between a second and a day.";
        if (StopTimeout <= TimeSpan.Zero || StopTimeout > TimeToLive / 2)
            yield return "StopTimeout must be positive, and at most half of TimeToLive.";
        if (RetryDelay <= TimeSpan.Zero || RetryDelay > TimeToLive)
            yield return "RetryDelay must be positive, and at most TimeToLive.";
    }
}
