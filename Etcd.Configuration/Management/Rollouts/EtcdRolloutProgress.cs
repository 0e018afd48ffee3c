using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>The phase of a gradual rollout.</summary>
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

/// <summary>An instance's role in a rollout.</summary>
public enum EtcdRolloutRole
{
    /// <summary>The instance cannot take part, and gets the change with the commit.</summary>
    Outside,

    /// <summary>The instance has not validated the candidate yet.</summary>
    Pending,

    /// <summary>The instance runs the current settings. It accepts the candidate, or waits to be replaced.</summary>
    Current,

    /// <summary>The instance runs the candidate.</summary>
    Canary,

    /// <summary>The instance has rejected the candidate, or has returned to the current settings by itself.</summary>
    Refused,
}

/// <summary>An instance that reads a changed key.</summary>
/// <param name="Service">The name of the service.</param>
/// <param name="Instance">The name of the instance.</param>
/// <param name="Role">Its part in the rollout.</param>
public sealed record EtcdRolloutInstance(string Service, string Instance, EtcdRolloutRole Role)
{
    /// <summary>
    /// Why the instance cannot take part or has refused the candidate, or which of its health checks have become worse; null if
    /// nothing is wrong.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// The number of HTTP requests and application signals that the instance has counted with the settings that it runs. Only
    /// canaries and the instances that they are compared with keep this up to date.
    /// </summary>
    public long Calls { get; init; }

    /// <summary>How many of <see cref="Calls"/> failed.</summary>
    public long Failures { get; init; }
}

/// <summary>The state of a gradual rollout. It contains no setting values.</summary>
/// <param name="Id">Identifies the rollout, also in the history and in the instances' logs.</param>
/// <param name="Phase">The current phase.</param>
public sealed record EtcdRolloutProgress(string Id, EtcdRolloutPhase Phase)
{
    internal const string RestartStage = "restart";

    /// <summary>The name that the author gave, unverified.</summary>
    public string Author { get; init; } = "";

    /// <summary>The author's comment, if any.</summary>
    public string? Comment { get; init; }

    /// <summary>The keys that it changes.</summary>
    public IReadOnlyList<string> Keys { get; init; } = [];

    /// <summary>All stages, such as <c>1</c> and <c>25%</c>; none for a check, and only <c>restart</c> for a rollout by restart.</summary>
    public IReadOnlyList<string> Stages { get; init; } = [];

    /// <summary>Whether only instances that start take the candidate; see <see cref="EtcdRolloutOptions.Restart"/>.</summary>
    [JsonIgnore]
    public bool IsByRestart => Stages is [RestartStage];

    /// <summary>What a rollout by restart is waiting for before its bake time begins; otherwise null.</summary>
    public string? WaitsFor { get; init; }

    /// <summary>The number of the latest stage, from 1; 0 before the first.</summary>
    public int Stage { get; init; }

    /// <summary>
    /// When that stage's bake time ends, by the clock of the process that drives the rollout; null until all of the stage's
    /// instances run the candidate.
    /// </summary>
    public DateTimeOffset? BakesUntil { get; init; }

    /// <summary>A description of the regression that keeps the stage from passing; null if there is no regression.</summary>
    public string? Doubt { get; init; }

    /// <summary>
    /// Human-readable messages about what has happened so far. The list only grows. Warnings start with <c>Warning:</c>.
    /// </summary>
    public IReadOnlyList<string> Events { get; init; } = [];

    /// <summary>Why it was aborted; null otherwise.</summary>
    public string? AbortReason { get; init; }

    /// <summary>The machine-readable kind of <see cref="AbortReason"/>; null unless the rollout was aborted.</summary>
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
