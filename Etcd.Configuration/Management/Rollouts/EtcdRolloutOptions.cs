namespace Etcd.Configuration;

/// <summary>How <see cref="EtcdSettingsStore.RollOutAsync"/> proceeds.</summary>
public sealed record EtcdRolloutOptions
{
    /// <summary>The stages; by default one instance, 25% and 100%. One that adds no instance is skipped. The commit reaches all that are left.</summary>
    public IReadOnlyList<EtcdRolloutStage> Stages { get; init; } = [EtcdRolloutStage.Count(1), EtcdRolloutStage.Percent(25), EtcdRolloutStage.Percent(100)];

    /// <summary>How long each stage is observed; one minute by default.</summary>
    public TimeSpan Bake { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How long the instances may take to validate the candidate; 30 seconds by default.</summary>
    public TimeSpan CheckTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Called about twice a second, and once with the end. If it throws, the rollout is aborted.</summary>
    public Action<EtcdRolloutProgress>? OnProgress { get; init; }

    /// <summary>How often canaries report, unless there are hundreds.</summary>
    internal TimeSpan Interval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a driver or a canary may be silent. It outlasts an election.</summary>
    internal TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(10);
}
