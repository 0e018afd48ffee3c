using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Rollouts;

/// <summary>A candidate's changes on top of one provider's stored settings.</summary>
internal sealed class CandidateOverlay(Candidate candidate, LoadOptions options, SettingsFactory factory, SettingsValidator validator, ILogger log)
    : IOverlay
{
    // Only the changes of keys that this provider reads.
    private readonly CandidateChange[] _changes = [.. candidate.Changes.Where(change => options.Keys.Any(s => s.Range.Contains(change.Key)))];
    private volatile CandidateOutcome _outcome = new(CandidateState.Running);

    /// <summary>Measures the host while the candidate is visible.</summary>
    public HealthSampler? Sampler { private get; init; }

    public string Id => candidate.Id;

    public IEnumerable<string> Keys => _changes.Select(static change => change.Key);

    /// <summary>After the overlay was shown: whether the candidate still runs, or why it has ended.</summary>
    public CandidateOutcome Outcome => _outcome;

    public bool Fits(StoreView view) => _changes.All(change => (view.Find(change.Key)?.ModRevision ?? 0) == change.BaseRevision);

    /// <summary>Whether all keys have the candidate's values.</summary>
    public bool IsStoredIn(StoreView view) =>
        _changes.All(change => (view.Find(change.Key) is { } item ? SettingText.Decode(item.Value) : null) == change.Value);

    public StoreView ApplyTo(StoreView view)
    {
        // The newest key wins among those that differ in case only.
        long newest = view.ContentRevision + 1;
        return view.With(_changes.Select(change =>
            (new EtcdKey(change.Key),
                change.Value is null ? null : new EtcdKeyValue(change.Key, SettingText.Encode(change.Value), newest, newest, 1))));
    }

    public async Task<SettingsSnapshot> BuildAsync(StoreView view, IReloadContext context)
    {
        SettingsSnapshot next = await factory.BuildAsync(ApplyTo(view), context, stored: view).ConfigureAwait(false);
        context.State.RequireComplete(next);
        await validator.RequireValidAsync(next, context).ConfigureAwait(false);
        return next;
    }

    public void OnShowing()
    {
        Sampler?.Switch();
        ConfigurationLog.CandidateUsed(log, Id, options.Name);
    }

    public void OnEnded(string? refusal, long revision)
    {
        _outcome = new(refusal is null ? null : CandidateState.Refused, refusal);
        Sampler?.SwitchBack();
        ConfigurationLog.CandidateEnded(log, Id, revision);
    }
}

/// <summary>The outcome of validating or running a candidate in a provider.</summary>
/// <param name="State">
/// Null if the candidate does not apply to the current settings, which may be older or newer than its base.
/// </param>
/// <param name="Reason">Why it is refused.</param>
/// <param name="Settings">The settings that it would have, if it is valid and not in use.</param>
internal sealed record CandidateOutcome(CandidateState? State, string? Reason = null, SettingsSnapshot? Settings = null);
