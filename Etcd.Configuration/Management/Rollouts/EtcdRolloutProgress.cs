using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>Where a gradual rollout stands.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<EtcdRolloutPhase>))]
public enum EtcdRolloutPhase
{
    /// <summary>The instances validate the candidate without using it.</summary>
    Checking,

    /// <summary>A stage's instances run the candidate, and their health is observed.</summary>
    Baking,

    /// <summary>Final: all instances accept the candidate. Only a check was asked for, so no setting has changed.</summary>
    Checked,

    /// <summary>Final: the change is stored.</summary>
    Committed,

    /// <summary>Final: no setting has changed, and all instances go back to the current ones.</summary>
    Aborted,
}

/// <summary>An instance's part in a rollout.</summary>
public enum EtcdRolloutRole
{
    /// <summary>It cannot take part, and gets the change with the commit.</summary>
    Outside,

    /// <summary>It has not validated the candidate yet.</summary>
    Pending,

    /// <summary>It accepts the candidate, and runs the current settings.</summary>
    Current,

    /// <summary>It runs the candidate.</summary>
    Canary,

    /// <summary>It has rejected the candidate, or gone back by itself.</summary>
    Refused,
}

/// <summary>An instance that reads a changed key.</summary>
/// <param name="Service">The name of the service.</param>
/// <param name="Instance">The name of the instance.</param>
/// <param name="Role">Its part in the rollout.</param>
public sealed record EtcdRolloutInstance(string Service, string Instance, EtcdRolloutRole Role)
{
    /// <summary>Why it is outside or refuses, or which health checks have become worse; null if nothing is wrong.</summary>
    public string? Problem { get; init; }

    /// <summary>Its HTTP requests and own signals with the settings that it runs. Only canaries and some others keep this up to date.</summary>
    public long Calls { get; init; }

    /// <summary>How many of <see cref="Calls"/> failed.</summary>
    public long Failures { get; init; }
}

/// <summary>The state of a gradual rollout. It has no values of settings.</summary>
/// <param name="Id">Identifies the rollout, also in the history and in the instances' logs.</param>
/// <param name="Phase">Where it stands.</param>
public sealed record EtcdRolloutProgress(string Id, EtcdRolloutPhase Phase)
{
    /// <summary>The name that the author gave, unverified.</summary>
    public string Author { get; init; } = "";

    /// <summary>The author's comment, if any.</summary>
    public string? Comment { get; init; }

    /// <summary>The keys that it changes.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

    /// <summary>All stages, such as <c>1</c> and <c>25%</c>; none for a check.</summary>
    public IReadOnlyList<string> Stages { get; init; } = [];

    /// <summary>The number of the latest stage, from 1; 0 before the first.</summary>
    public int Stage { get; init; }

    /// <summary>When that stage will have baked, by the driver's clock; null until all its instances run the candidate.</summary>
    public DateTimeOffset? BakesUntil { get; init; }

    /// <summary>What has become worse, and keeps the stage from passing; null if nothing has.</summary>
    public string? Doubt { get; init; }

    /// <summary>What has happened so far, as sentences for people. The list only grows. Warnings start with <c>Warning:</c>.</summary>
    public IReadOnlyList<string> Events { get; init; } = [];

    /// <summary>Why it was aborted; null otherwise.</summary>
    public string? AbortReason { get; init; }

    /// <summary>The kind of <see cref="AbortReason"/>, for programs; null unless it was aborted.</summary>
    [JsonIgnore]
    public EtcdSettingsFailure? Failure { get; init; }

    /// <summary>The revision of the commit; 0 otherwise.</summary>
    public long Revision { get; init; }

    /// <summary>The reporting instances that read a changed key. At the end, as they were last seen.</summary>
    [JsonIgnore]
    public IReadOnlyList<EtcdRolloutInstance> Instances { get; init; } = [];

    /// <summary>Whether the phase is final.</summary>
    [JsonIgnore]
    public bool HasEnded => Phase is not (EtcdRolloutPhase.Checking or EtcdRolloutPhase.Baking);
}
