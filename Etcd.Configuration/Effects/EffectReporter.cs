using Etcd.Client;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Reloading;
using Etcd.Configuration.Rollouts;
using Microsoft.Extensions.Logging;

namespace Etcd.Configuration.Effects;

/// <summary>Works out a provider's effects when a report is due, so that a reload does not pay for them. Safe for concurrent use.</summary>
internal sealed class EffectReporter(StateMachine machine, ReadTracker reads, OtherSources others, ILogger log)
{
    private const int KeysMax = 100;

    // A shared folder has many keys that one service never reads, and every report would repeat them.
    private const int UnchangedKeysMax = 8;

    private readonly Lock _gate = new();
    private KeyContents? _contents;

    /// <returns>Null if the provider cannot tell.</returns>
    public EffectsReport? DescribeStored() => Describe(fallback: (EffectsReport?)null, (state, contents, neighbors) =>
    {
        var judge = new EffectJudge(contents, reads, neighbors);
        HashSet<EtcdKey> tried = [.. state.Running?.Candidate.Changes.Select(static change => new EtcdKey(change.Key)) ?? []];
        var revisions = state.Settings.View!.Items.Where(static item => !BookkeepingKeys.Contains(item.Key)).ToDictionary(static item => item.Key, static item => item.ModRevision);
        Dictionary<string, Finding> listed = [];
        (long completeAfter, bool omitsDeletions, int unchanged) = (0, contents.OmitsDeletions, 0);
        foreach ((EtcdKey key, Finding finding, bool isOld, long revision) in
            from key in revisions.Keys.Union(contents.ByKey.Select(static same => same.Key))
            let finding = tried.Contains(key) ? Finding.Unknown("a rollout's candidate is in use") : judge.Of(key)
            where finding != Finding.InEffect
            let isUrgent = finding.Effect == EtcdSettingEffect.NeedsRestart
            let changedAt = contents.ChangedAt(key)
            let revision = revisions.GetValueOrDefault(key)
            orderby isUrgent descending, changedAt descending, revision descending, key
            select (key, finding, changedAt == 0 && !isUrgent, revision))
        {
            if (listed.Count < KeysMax && (!isOld || ++unchanged <= UnchangedKeysMax))
                listed[key.ToString()] = judge.WithNearestName(key, finding);
            else
                (completeAfter, omitsDeletions) = (Math.Max(completeAfter, revision), omitsDeletions || revision == 0);
        }

        return new EffectsReport(listed, completeAfter, omitsDeletions);
    });

    /// <summary>Adds what the valid or running candidate does here.</summary>
    public RolloutReport DescribeCandidate(RolloutReport report) => Describe(report, (announced, contents, neighbors) =>
    {
        ReloadState state = announced.Running is null ? machine.State : announced;
        if (state.Attempt is not { Settings: { } next } attempt || attempt.Candidate.Id != report.Id)
            return report;
        bool runs = announced.Running is not null;
        var judge = new EffectJudge(runs ? contents : new KeyContents(next, long.MaxValue, contents), reads, neighbors);
        KeyValuePair<string, EtcdSettingEffect>[] untried =
        [
            .. from change in attempt.Candidate.Changes
               where runs || judge.IsOverridden(change.Key)
               let effect = runs ? judge.Of(change.Key).Effect : EtcdSettingEffect.Overridden
               where effect != EtcdSettingEffect.InEffect
               select KeyValuePair.Create(change.Key, effect),
        ];
        return report with
        {
            IsUnaffected = next.ChangedSince(state.Settings)
                .All(name => neighbors.OverriderOf(name) is not null || (neighbors.ValueOf(name, next) is { } value && value == neighbors.ValueOf(name, state.Settings))),
            Untried = (untried.Length <= KeysMax ? untried : untried.Take(KeysMax).Append(new("", EtcdSettingEffect.Unknown))).ToDictionary(),
        };
    });

    private T Describe<T>(T fallback, Func<ReloadState, KeyContents, Neighbors, T> describe)
    {
        using var own = OwnReads.Begin();
        try
        {
            lock (_gate)
            {
                if (machine.Announced is not ({ Settings.View: not null } state, long version))
                    return fallback;
                if (!ReferenceEquals(_contents?.Settings, state.Visible))
                    _contents = new KeyContents(state.Visible, version, _contents);
                return describe(state, _contents, others.FindNeighbors());
            }
        }
        catch (Exception e)
        {
            // Another source may throw when it is asked for a name. The rest of the report must still be written.
            ConfigurationLog.LoadAttemptFailed(log, e);
            return fallback;
        }
    }
}
