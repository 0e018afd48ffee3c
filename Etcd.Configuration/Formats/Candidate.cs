using System.Text.Json;
using System.Text.Json.Serialization;
using Etcd.Client;

namespace Etcd.Configuration.Formats;

/// <summary>
/// The changes that a rollout asks the instances of one scope to validate or run. A driver writes all its candidates in one
/// transaction.
/// </summary>
/// <param name="Id">The rollout.</param>
/// <param name="Scope">The folder or single key that the changes are in.</param>
/// <param name="Changes">The changes.</param>
internal sealed record Candidate(string Id, string Scope, IReadOnlyList<CandidateChange> Changes)
{
    /// <summary>The IDs of the providers that run it. All others only validate it.</summary>
    public IReadOnlyList<string> Canaries { get; init; } = [];

    /// <summary>The IDs of the providers that keep the current settings, and report their health for comparison.</summary>
    public IReadOnlyList<string> Controls { get; init; } = [];

    /// <summary>How often canaries and controls report.</summary>
    public TimeSpan Interval { get; init; }

    /// <summary>How long a canary may run the candidate without confirming that it still exists.</summary>
    public TimeSpan Patience { get; init; }

    /// <summary>Null unless this is a rollout by restart, whose candidate no running instance validates or uses.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public RestartOffer? Restart { get; init; }

    /// <summary>
    /// Parses a candidate. Returns null unless the item is the key for the candidate's scope, so that permission to write one
    /// folder's candidates cannot affect another folder's settings. The key also needs a lease, or it would outlive its driver.
    /// </summary>
    public static Candidate? Parse(EtcdKeyValue item, Func<string, string> keyOfScope) =>
        item.Lease != default && StoredJson.TryRead(item, StoredJson.Stored.Candidate) is { } candidate
        && RolloutKeys.HasMirror(candidate.Scope) && item.Key == keyOfScope(candidate.Scope)
        && candidate.Interval > TimeSpan.Zero && candidate.Patience > candidate.Interval && candidate.Patience < TimeSpan.FromDays(1)
        && candidate.Changes.All(change => change is not null && RolloutKeys.Covers(candidate.Scope, change.Key))
            ? candidate
            : null;

    /// <summary>The first candidate, with the changes of all its scopes; null if there is none.</summary>
    public static Candidate? Merge(Candidate[] all) => all is [var first, ..]
        ? first with { Changes = [.. all.Where(c => c.Id == first.Id).SelectMany(static c => c.Changes).DistinctBy(static change => change.Key)] }
        : null;

    /// <summary>The candidate of the oldest rollout among some keys; null if there is none.</summary>
    public static Candidate? OldestIn(IEnumerable<EtcdKeyValue> items) =>
        Merge([.. items.OrderBy(static item => item.CreateRevision).Select(static item => Parse(item, RolloutKeys.Candidate)).OfType<Candidate>()]);

    /// <summary>Serializes the part of the candidate that the readers of one scope get.</summary>
    public byte[] ToJson(string scope) => JsonSerializer.SerializeToUtf8Bytes(
        this with { Scope = scope, Changes = [.. Changes.Where(change => RolloutKeys.Covers(scope, change.Key))] }, StoredJson.Stored.Candidate);
}

/// <summary>What a rollout by restart tells the instances that start.</summary>
/// <param name="IsOpen">Whether they take the candidate. Until then, the controls report their baselines.</param>
/// <param name="Baselines">For each service, what was usual for its old instances.</param>
/// <param name="OldBuilds">The builds that another one is replacing. They start with the stored settings.</param>
internal sealed record RestartOffer(bool IsOpen, IReadOnlyDictionary<string, HostBaseline> Baselines, IReadOnlyList<string> OldBuilds);

/// <param name="Key">The full key.</param>
/// <param name="Value">The new text; null deletes the key.</param>
/// <param name="BaseRevision">The key's mod revision at the start; 0 if it did not exist. Once that differs, the candidate is void.</param>
internal sealed record CandidateChange(string Key, string? Value, long BaseRevision);
