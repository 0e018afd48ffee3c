using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// Computes a provider's effects when a status report is due, so that reloads do not pay for them. Safe for concurrent use.
/// </summary>
internal sealed class EffectReporter(ReadTracker reads, Func<NeighborProviders> findNeighbors, ILogger log) : IStateObserver
{
    private const int KeysMax = 100;

    // A shared folder has many keys that one service never reads, and every report would repeat them.
    private const int UnchangedKeysMax = 8;

    private readonly Lock _gate = new();
    private volatile ReloadState? _state;
    private KeyContents? _contents;

    public void OnState(ReloadState state) => _state = state;

    /// <returns>Null if the provider cannot tell.</returns>
    public EffectsReport? DescribeStored() => Describe(fallback: (EffectsReport?)null, (state, contents, neighborProviders) =>
    {
        var judge = new EffectEvaluator(contents, reads, neighborProviders);
        Dictionary<string, EffectFinding> listed = [];
        (long completeAfter, bool omitsDeletions, int unchanged) = (0, contents.OmitsDeletions, 0);
        foreach ((EtcdKey key, EffectFinding effectFinding, long changedAt, long revision) in FindNotInEffect(state, contents, judge))
        {
            bool isOld = changedAt == 0 && effectFinding.Effect != EtcdSettingEffect.NeedsRestart;
            if (listed.Count < KeysMax && (!isOld || ++unchanged <= UnchangedKeysMax))
                listed[key.ToString()] = judge.WithNearestName(key, effectFinding);
            else
                (completeAfter, omitsDeletions) = (Math.Max(completeAfter, revision), omitsDeletions || revision == 0);
        }

        return new EffectsReport(listed, completeAfter, omitsDeletions);
    });

    /// <summary>Adds what a candidate does here.</summary>
    /// <param name="report">The report.</param>
    /// <param name="keys">The candidate's keys.</param>
    /// <param name="unused">Its settings; null if it is visible.</param>
    public RolloutReport DescribeCandidate(RolloutReport report, IEnumerable<string> keys, SettingsSnapshot? unused) =>
        Describe(report with { Untried = null }, (state, contents, neighborProviders) =>
        {
            if ((unused ?? state.Overlay?.Settings) is not { } next)
                return report with { Untried = null };

            var judge = new EffectEvaluator(unused is null ? contents : new KeyContents(next, long.MaxValue, contents), reads, neighborProviders);
            KeyValuePair<string, EtcdSettingEffect>[] untried =
            [
                .. from key in keys
                   where unused is null || judge.IsOverridden(key)
                   let effect = unused is null ? judge.Of(key).Effect : EtcdSettingEffect.Overridden
                   where effect != EtcdSettingEffect.InEffect
                   select KeyValuePair.Create(key, effect),
            ];
            return report with
            {
                IsUnaffected = next.ChangedSince(state.Settings)
                    .All(name => neighborProviders.OverriderOf(name) is not null
                        || (neighborProviders.ValueOf(name, next) is { } value && value == neighborProviders.ValueOf(name, state.Settings))),
                Untried = (untried.Length <= KeysMax ? untried : untried.Take(KeysMax).Append(new("", EtcdSettingEffect.Unknown))).ToDictionary(),
            };
        });

    /// <summary>Lists the keys that are not in effect: first those that need a restart, then the most recently changed.</summary>
    private static List<KeyFinding> FindNotInEffect(ReloadState state, KeyContents contents, EffectEvaluator judge)
    {
        var tried = state.Overlay?.Source.Keys.Select(static key => new EtcdKey(key)).ToHashSet();
        var revisions = new Dictionary<EtcdKey, long>(contents.Keys.Count);
        foreach (EtcdKey key in contents.Keys)
            revisions[key] = 0;
        foreach (EtcdKeyValue item in state.Settings.View!.Items.Where(static item => !BookkeepingKeys.Contains(item.Key)))
            revisions[item.Key] = item.ModRevision;

        List<KeyFinding> found = [];
        foreach ((EtcdKey key, long revision) in revisions)
        {
            EffectFinding effectFinding = tried?.Contains(key) == true ? EffectFinding.Unknown("a rollout's candidate is in use") : judge.Of(key);
            if (effectFinding == EffectFinding.InEffect && state.HasFailedListener && contents.ChangedAt(key) > 0)
                effectFinding = EffectFinding.Unknown("a change listener has failed");
            if (effectFinding != EffectFinding.InEffect)
                found.Add(new(key, effectFinding, contents.ChangedAt(key), revision));
        }

        found.Sort(static (a, b) => b.Rank.CompareTo(a.Rank) is not 0 and int order ? order : a.Key.CompareTo(b.Key));
        return found;
    }

    private T Describe<T>(T fallback, Func<ReloadState, KeyContents, NeighborProviders, T> describe)
    {
        using var own = InternalReadScope.Begin();
        try
        {
            lock (_gate)
            {
                if (_state is not { Settings.View: not null } state)
                    return fallback;
                if (!ReferenceEquals(_contents?.Settings, state.Visible))
                    _contents = new KeyContents(state.Visible, state.Version, _contents);
                return describe(state, _contents, findNeighbors());
            }
        }
        catch (Exception e)
        {
            // Another source may throw when it is asked for a name. The rest of the report must still be written.
            ConfigurationLog.LoadAttemptFailed(log, e);
            return fallback;
        }
    }

    private sealed record KeyFinding(EtcdKey Key, EffectFinding EffectFinding, long ChangedAt, long Revision)
    {
        public (bool, long, long) Rank => (EffectFinding.Effect == EtcdSettingEffect.NeedsRestart, ChangedAt, Revision);
    }
}
