using System.Text.Json.Serialization;

namespace Etcd.Configuration;

/// <summary>One change of settings.</summary>
/// <param name="Revision">The revision of the change. For an outside deletion that was compacted before it was recorded, an estimate.</param>
/// <param name="Time">The time by the author's clock; null for an outside change.</param>
/// <param name="Author">The name that the author gave, unverified; null for an outside change.</param>
/// <param name="Comment">The author's comment, if any.</param>
/// <param name="Changes">The changes, sorted by key. A binary, very long or compacted value reads <c>(not recorded: ...)</c>.</param>
public sealed record EtcdSettingsHistoryEntry(
    long Revision, DateTimeOffset? Time, string? Author, string? Comment, IReadOnlyList<EtcdSettingChange> Changes)
{
    /// <summary>
    /// Why the change's rollout was aborted; null for a change that was stored. An aborted rollout changed nothing, and the entry's
    /// revision is that of its start.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? AbortReason { get; init; }

    /// <summary>The ID of its gradual rollout; null if it had none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? RolloutId { get; init; }

    /// <summary>Whether the change was made without <see cref="EtcdSettingsStore"/>, for example by a plain put.</summary>
    [JsonIgnore]
    public bool IsOutside => Author is null;

    /// <summary>The kind of <see cref="AbortReason"/>; null for a change.</summary>
    // It is stored as a number, so that a reader accepts those of later releases.
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public EtcdSettingsFailure? Failure { get; init; }

    /// <summary>Whether an import or a seed made it; null for an outside change, and in entries stored before release 0.3.0.</summary>
    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    internal bool? IsFromFile { get; init; }
}
