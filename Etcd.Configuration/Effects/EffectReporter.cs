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
        Dictionary<string, Finding> listed = [];
        (long completeAfter, bool omitsDeletions, int unchanged) = (0, contents.OmitsDeletions, 0);
        foreach ((EtcdKey key, Finding finding, long changedAt, long revision) in FindNotInEffect(state, contents, judge))
        {
            bool isOld = changedAt == 0 && finding.Effect != EtcdSettingEffect.NeedsRestart;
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

    /// <summary>First the keys that wait for a restart, then the newest.</summary>
    private static List<KeyFinding> FindNotInEffect(ReloadState state, KeyContents contents, EffectJudge judge)
    {
        var tried = state.Running?.Candidate.Changes.Select(static change => new EtcdKey(change.Key)).ToHashSet();
        var revisions = new Dictionary<EtcdKey, long>(contents.Keys.Count);
        foreach (EtcdKey key in contents.Keys)
            revisions[key] = 0;
        foreach (EtcdKeyValue item in state.Settings.View!.Items.Where(static item => !BookkeepingKeys.Contains(item.Key)))
            revisions[item.Key] = item.ModRevision;

        List<KeyFinding> found = [];
        foreach ((EtcdKey key, long revision) in revisions)
        {
            Finding finding = tried?.Contains(key) == true ? Finding.Unknown("a rollout's candidate is in use") : judge.Of(key);
            if (finding != Finding.InEffect)
                found.Add(new(key, finding, contents.ChangedAt(key), revision));
        }

        found.Sort(static (a, b) => b.Rank.CompareTo(a.Rank) is not 0 and int order ? order : a.Key.CompareTo(b.Key));
        return found;
    }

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

    private sealed record KeyFinding(EtcdKey Key, Finding Finding, long ChangedAt, long Revision)
    {
        public (bool, long, long) Rank => (Finding.Effect == EtcdSettingEffect.NeedsRestart, ChangedAt, Revision);
    }
}
