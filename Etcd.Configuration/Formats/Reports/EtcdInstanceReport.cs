using System.Text.Json.Serialization;
using Etcd.Client;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration;

/// <summary>What a running instance reports about its settings.</summary>
/// <param name="Service">The name of the service.</param>
/// <param name="Instance">The name of the instance.</param>
/// <param name="Layers">The prefixes and single keys that it reads, lowest precedence first.</param>
/// <param name="Revision">The revision of the settings in use.</param>
/// <param name="RejectedRevision">The newer revision that it rejected, if any.</param>
/// <param name="Reason">Why it rejected that revision.</param>
public sealed record EtcdInstanceReport(
    string Service, string Instance, IReadOnlyList<string> Layers, long Revision, long? RejectedRevision = null, string? Reason = null)
{
    /// <summary>
    /// Why the instance fails with <see cref="Revision"/>: options that validation does not cover have thrown, or a listener is blocked.
    /// </summary>
    public string? Problem { get; init; }

    /// <summary>
    /// The rollout whose candidate the instance started with, if that was not committed; otherwise null. The instance needs a restart,
    /// because what it read at startup still has the candidate's values.
    /// </summary>
    [JsonIgnore]
    public string? AbandonedRolloutId => Rollout?.AbandonedStart;

    [JsonInclude]
    internal RolloutReport? Rollout { get; init; }

    /// <summary>The instance's verdicts on recent checks; null if it may not read check requests.</summary>
    [JsonInclude]
    internal IReadOnlyList<CheckVerdict>? Checks { get; init; }

    /// <summary>Null if the provider cannot tell.</summary>
    [JsonInclude]
    internal FactsReport? Facts { get; init; }

    /// <summary>Every provider writes it. A report without it counts as having no private key.</summary>
    [JsonInclude]
    internal SealingReport? Sealing { get; init; }

    /// <summary>Where the report is stored.</summary>
    internal (EtcdKey Key, EtcdLeaseId Lease) Origin { get; init; }

    /// <summary>
    /// The owners of the layers, according to the reports that were read with this one; null to trust all layers that this report
    /// names.
    /// </summary>
    internal LayerOwners? Owners { get; init; }

    /// <summary>The other service that a key or prefix belongs to; null if there is none. Only Orders can report as Orders/worker.</summary>
    internal string? OtherOwnerOf(string key) => Owners?.Of(key) is { } owner && owner != Service.Split('/')[0] ? owner : null;

    /// <summary>
    /// Whether the instance counts as a reader of a key. For a key that belongs to another service, naming its layer is not enough.
    /// </summary>
    internal bool Reads(string key) => Claims(key) && OtherOwnerOf(key) is null;

    internal bool Claims(string key) =>
        Layers.Any(layer => layer is "" or [.., '/'] ? key.StartsWith(layer, StringComparison.Ordinal) : key == layer);

    internal bool Overlaps(string prefix) => ClaimsPartOf(prefix) && OtherOwnerOf(prefix) is null;

    internal bool ClaimsPartOf(string prefix) => Claims(prefix) || Layers.Any(layer => layer.StartsWith(prefix, StringComparison.Ordinal));
}
