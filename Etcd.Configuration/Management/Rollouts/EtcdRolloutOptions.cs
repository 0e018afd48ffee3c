namespace Etcd.Configuration;

/// <summary>How <see cref="EtcdSettingsStore.RollOutAsync"/> proceeds.</summary>
public sealed record EtcdRolloutOptions
{
    /// <summary>
    /// The stages; by default one instance, 25% and 100%. A stage that adds no instance is skipped. The commit reaches all
    /// remaining instances.
    /// </summary>
    public IReadOnlyList<EtcdRolloutStage> Stages { get; init; } =
        [EtcdRolloutStage.Count(1), EtcdRolloutStage.Percent(25), EtcdRolloutStage.Percent(100)];

    /// <summary>
    /// Makes this a rollout by restart, which has no <see cref="Stages"/>: instances that start take the candidate, and running ones keep
    /// the stored settings. The function asks the platform to replace the instances, and throws if that fails. It may return before they
    /// are replaced. After an abort it is called once more, if instances still run the candidate. Null by default.
    /// </summary>
    /// <remarks>The history gets the message of an <see cref="EtcdConfigurationException"/>, and the type of any other exception.</remarks>
    public Func<CancellationToken, Task>? Restart { get; init; }

    /// <summary>
    /// How long a rollout by restart waits for the next instance to be replaced, or for <see cref="Restart"/> to return; five minutes by default.
    /// </summary>
    public TimeSpan RestartTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long each stage is observed, or the new instances once they have replaced all old ones; one minute by default.</summary>
    public TimeSpan Bake { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long the instances may take to validate the candidate; 30 seconds by default.</summary>
    public TimeSpan CheckTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How many calls the canaries of each service must have in each stage, also those of a worker. A stage with fewer is inconclusive.
    /// </summary>
    public int CallsMin
    {
        get;
        init => field = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(CallsMin), value, "It must not be negative.");
    }

    /// <summary>
    /// The effects that the change is meant to cause, which therefore do not fail the rollout: <c>errors</c>, <c>4xx</c>,
    /// <c>3xx</c>, <c>latency</c>, <c>traffic</c>, <c>outgoing</c>, <c>connections</c>, <c>work</c>, or the name of one of the application's
    /// <see cref="EtcdRolloutSignals"/>.
    /// </summary>
    public IReadOnlyList<string> ExpectedEffects
    {
        get;
        init => field = [.. value ?? throw new ArgumentNullException(nameof(ExpectedEffects))];
    } = [];

    /// <summary>
    /// Whether to commit although no canary has tried a key, or a service that serves calls got none. By default, that aborts the rollout.
    /// </summary>
    public bool AllowsUntried { get; init; }

    /// <summary>
    /// Receives the progress about twice a second, and once more with the final state. If it throws, the rollout is aborted.
    /// </summary>
    public Action<EtcdRolloutProgress>? OnProgress { get; init; }

    /// <summary>How long a stage may stay inconclusive. It is longer than a spike or a failover.</summary>
    internal TimeSpan DoubtTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How often canaries report, unless there are hundreds.</summary>
    internal TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a driver or a canary may be unresponsive. It is longer than a leader election.</summary>
    internal TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(10);
}
