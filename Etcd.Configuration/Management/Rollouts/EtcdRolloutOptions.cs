namespace Etcd.Configuration;

/// <summary>How <see cref="EtcdSettingsStore.RollOutAsync"/> proceeds.</summary>
public sealed record EtcdRolloutOptions
{
    /// <summary>
    /// The stages; by default one instance, 25% and 100%. A stage that adds no instance is skipped. The commit reaches all
    /// remaining instances.
    /// </summary>
    public IReadOnlyList<EtcdRolloutStage> Stages { get; init; } = [EtcdRolloutStage.Count(1), EtcdRolloutStage.Percent(25), EtcdRolloutStage.Percent(100)];

    /// <summary>How long each stage is observed; one minute by default.</summary>
    public TimeSpan Bake { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long the instances may take to validate the candidate; 30 seconds by default.</summary>
    public TimeSpan CheckTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How many calls the canaries of each service must have in each stage; none by default. A stage with fewer is inconclusive.</summary>
    public int CallsMin { get; init => field = value >= 0 ? value : throw new ArgumentOutOfRangeException(nameof(CallsMin), value, "It must not be negative."); }

    /// <summary>
    /// The effects that the change is meant to cause, which therefore do not fail the rollout: <c>errors</c>, <c>4xx</c>,
    /// <c>3xx</c>, <c>latency</c>, <c>traffic</c>, <c>outgoing</c>, <c>work</c>, or the name of one of the application's
    /// <see cref="EtcdRolloutSignals"/>.
    /// </summary>
    public IReadOnlyList<string> ExpectedEffects { get; init => field = [.. value ?? throw new ArgumentNullException(nameof(ExpectedEffects))]; } = [];

    /// <summary>
    /// Whether to abort instead of warning if no canary has read a key again, or one still has its old value.
    /// </summary>
    public bool RequiresAllKeysTried { get; init; }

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
