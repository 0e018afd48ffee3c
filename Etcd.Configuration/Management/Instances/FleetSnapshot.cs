using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>Compares the instances' reports with the stored settings.</summary>
/// <param name="now">The settings.</param>
/// <param name="reports">The reports.</param>
/// <param name="changedSince">For each reported revision, the keys that have changed since.</param>
/// <param name="ofServices">As <see cref="ReportReader.OfServices"/>.</param>
internal sealed class FleetSnapshot(
    FolderSnapshot now, IReadOnlyList<EtcdInstanceReport> reports, Dictionary<long, HashSet<string>> changedSince, string ofServices)
{
    public IReadOnlyList<EtcdInstanceReport> Reports => reports;

    public bool IsBehind(EtcdInstanceReport report) => changedSince[report.Revision].Any(report.Reads);

    /// <summary>The keys that were written last, and all that an instance reports as not simply in effect.</summary>
    public IEnumerable<string> NotableKeys()
    {
        long newest = now.Items.Values.Select(static item => item.ModRevision).DefaultIfEmpty().Max();
        return now.Items.Keys.Where(key => now.ModRevisionOf(key) == newest).Concat(
            from report in reports
            where report.Facts is not null
            from pair in report.Facts!.Keys
            where pair.Key.StartsWith(now.Prefix, StringComparison.Ordinal)
            where now.Items.ContainsKey(pair.Key)
                || report.Facts!.Of(pair.Key, 0).Effect is EtcdSettingEffect.NeedsRestart or EtcdSettingEffect.Mixed or EtcdSettingEffect.Unknown
            select pair.Key);
    }

    public EtcdKeyEffect[] EffectsOf(IEnumerable<string> keys) => [.. keys.Distinct().Order(StringComparer.Ordinal).SelectMany(EffectsOf)];

    private IEnumerable<EtcdKeyEffect> EffectsOf(string key) => reports.Where(report => report.Reads(key))
        .GroupBy(static report => (report.Service, report.Instance, report.Rollout?.Process))
        .GroupBy(
            providers => providers.Select(report => FactsOf(report, key)).MaxBy(static f => KeyFacts.Precedence(f.Effect))!,
            static providers => providers.First())
        .OrderByDescending(static same => KeyFacts.Severity(same.Key.Effect))
        .Select(same => EffectOf(key, same.Key, [.. same]))
        .DefaultIfEmpty(EffectOf(key, KeyFacts.Unknown($"no instance{ofServices} reports this key"), []));

    private static EtcdKeyEffect EffectOf(string key, KeyFacts facts, EtcdInstanceReport[] instances)
    {
        EtcdSettingFact? leading = facts.All.MaxBy(static fact => KeyFacts.Severity(new KeyFacts([fact]).Effect));
        return new()
        {
            Key = key,
            Effect = facts.Effect,
            Facts = facts.All,
            Detail = leading?.Detail,
            Setting = leading?.Setting,
            Instances = instances,
        };
    }

    private KeyFacts FactsOf(EtcdInstanceReport report, string key) =>
        changedSince[report.Revision].Contains(key) || report.RejectedRevision <= report.Revision
            ? KeyFacts.Unknown(report.Reason is null ? "the change is pending" : "the change was rejected")
            : report.Problem is not null ? KeyFacts.Unknown("the instance fails with its settings")
            : report.Facts?.Of(key, now.ModRevisionOf(key)) ?? KeyFacts.Unknown("the instance reports no facts");
}
