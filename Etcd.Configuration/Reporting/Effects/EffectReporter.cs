using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reporting;

/// <summary>Computes a provider's facts when a status report is due, so that reloads do not pay for them. Safe for concurrent use.</summary>
internal sealed class EffectReporter(ReadTracker reads, Func<NeighborProviders> findNeighbors, ILogger log) : IStateObserver
{
    private const int KeysMax = 100;

    // A shared folder has many keys that one service never reads, and every report would repeat them.
    private const int UnchangedKeysMax = 8;

    private readonly Lock _gate = new();

    // A later source may reload too, and stop overriding a key whose value the process did not start with.
    private readonly HashSet<EtcdKey> _overridden = [];
    private volatile ReloadState? _state;

    public void OnState(ReloadState state) => _state = state;

    /// <returns>Null if the provider cannot tell.</returns>
    public FactsReport? DescribeStored() => Describe(fallback: (FactsReport?)null, (state, neighbors) =>
    {
        var keys = new KeySettings(state.Visible, reads, neighbors);
        Dictionary<string, EtcdSettingFact[]> listed = [];
        (long completeAfter, bool omitsDeletions, int unchanged) = (0, reads.Changes.OmitsDeletions, 0);
        foreach (NotableKey found in FindNotable(state, keys))
        {
            if (listed.Count < KeysMax && (found.ChangedAt > 0 || ++unchanged <= UnchangedKeysMax))
                listed[found.Key.ToString()] = [.. keys.WithSuggestions(found.Key, found.Facts).All];
            else
                (completeAfter, omitsDeletions) = (Math.Max(completeAfter, found.Revision), omitsDeletions || found.Revision == 0);
        }

        return new FactsReport(listed, completeAfter, omitsDeletions);
    });

    /// <summary>Adds what a candidate does here.</summary>
    /// <param name="report">The report.</param>
    /// <param name="keys">The candidate's keys.</param>
    /// <param name="unused">Its settings; null if it is visible.</param>
    public RolloutReport DescribeCandidate(RolloutReport report, IEnumerable<string> keys, SettingsSnapshot? unused) =>
        Describe(report with { Untried = null }, (state, neighbors) =>
        {
            if ((unused ?? state.Overlay?.Settings) is not { } next)
                return report with { Untried = null };

            List<string> changed = next.ChangedSince(state.Settings).FindAll(name => neighbors.OverriderOf(name) is null);
            HashSet<string?> visible = [.. next.Winners.Concat(state.Settings.Winners).Where(pair => neighbors.OverriderOf(pair.Key) is null)
                .Select(static pair => pair.Value.Item.Key.ToString())];
            KeySettings? running = unused is null ? new(next, reads, neighbors) : null;
            return report with
            {
                ReadAtStartup = running is null ? null
                    : keys.FirstOrDefault(
                        key => running.Of(key).All.Any(static fact => fact is { Kind: EtcdSettingFactKind.OldValue, Detail: null })),
                IsUnaffected =
                    changed.TrueForAll(name => neighbors.ValueOf(name, next) is { } value && value == neighbors.ValueOf(name, state.Settings)),
                Untried = ListUntried(
                    keys, key => visible.Contains(key) ? running?.TrialOf(key) ?? EtcdSettingEffect.InEffect : EtcdSettingEffect.Overridden),
            };
        });

    /// <summary>Adds what the keys of a candidate do in a process that started with it.</summary>
    public RolloutReport DescribeStart(RolloutReport report, IEnumerable<string> keys) =>
        Describe(report with { Untried = null }, (state, neighbors) =>
        {
            var settings = new KeySettings(state.Settings, reads, neighbors);
            return report with { Untried = ListUntried(keys, key => settings.TrialOf(key)) };
        });

    private static Dictionary<string, EtcdSettingEffect> ListUntried(IEnumerable<string> keys, Func<string, EtcdSettingEffect> trialOf)
    {
        KeyValuePair<string, EtcdSettingEffect>[] untried =
        [
            .. keys.Select(key => KeyValuePair.Create(key, trialOf(key))).Where(static pair => pair.Value != EtcdSettingEffect.InEffect)
                .OrderBy(static pair => pair.Value == EtcdSettingEffect.NotRead),
        ];
        if (untried.Length <= KeysMax)
            return untried.ToDictionary();

        // The keys that are left out may be tried or not, so the driver must assume the worst that can apply to one of them.
        EtcdSettingEffect omitted = untried[KeysMax].Value == EtcdSettingEffect.NotRead ? EtcdSettingEffect.NotRead : EtcdSettingEffect.Unknown;
        return untried.Take(KeysMax).Append(new("", omitted)).ToDictionary();
    }

    /// <summary>Lists the keys that are not simply in effect: first those whose old value is still held, then the most recently changed.</summary>
    private List<NotableKey> FindNotable(ReloadState state, KeySettings keys)
    {
        HashSet<EtcdKey> tried = [.. (state.Overlay?.Source ?? state.InitialOverlay)?.Keys ?? []];
        List<NotableKey> found = [];
        foreach (EtcdKey key in keys.Keys.Union(tried))
        {
            KeyFacts facts = tried.Contains(key) ? KeyFacts.Unknown("a rollout's candidate is in use") : keys.Of(key);
            if (facts.Effect == EtcdSettingEffect.Overridden)
                _overridden.Add(key);
            else if (facts.Has(EtcdSettingFactKind.StartedWith) && keys.ChangedAt(key) == 0 && _overridden.Contains(key))
                facts = KeyFacts.Unknown("it was overridden earlier");
            if (facts != KeyFacts.InEffect)
            {
                found.Add(
                    new(key, facts, tried.Contains(key) ? long.MaxValue : keys.ChangedAt(key), state.Settings.View!.Find(key)?.ModRevision ?? 0));
            }
        }

        _overridden.IntersectWith(keys.Keys);
        found.Sort(static (a, b) => b.Rank.CompareTo(a.Rank) is not 0 and int order ? order : a.Key.CompareTo(b.Key));
        return found;
    }

    private T Describe<T>(T fallback, Func<ReloadState, NeighborProviders, T> describe)
    {
        using var own = new ReadScope(SettingReader.Provider);
        try
        {
            lock (_gate)
                return _state is { IsProvisional: false, Settings.View: not null } state ? describe(state, findNeighbors()) : fallback;
        }
        catch (Exception e)
        {
            // Another source may throw when it is asked for a name. The rest of the report must still be written.
            ConfigurationLog.LoadAttemptFailed(log, e);
            return fallback;
        }
    }

    private sealed record NotableKey(EtcdKey Key, KeyFacts Facts, long ChangedAt, long Revision)
    {
        public (bool, long, long) Rank { get; } = (Facts.Has(EtcdSettingFactKind.OldValue), ChangedAt, Revision);
    }
}
