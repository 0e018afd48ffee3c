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

    public IEnumerable<string> Keys => now.Items.Keys;

    public bool IsBehind(EtcdInstanceReport report) => changedSince[report.Revision].Any(report.Reads);

    /// <summary>The keys that were written last, and all that an instance reports as not in effect.</summary>
    public IEnumerable<string> NotableKeys()
    {
        long newest = now.Items.Values.Select(static item => item.ModRevision).DefaultIfEmpty().Max();
        return now.Items.Keys.Where(key => now.ModRevisionOf(key) == newest).Concat(
            from report in reports
            where report.Effects is not null
            from pair in report.Effects!.Keys
            where pair.Key.StartsWith(now.Prefix, StringComparison.Ordinal)
            where now.Items.ContainsKey(pair.Key) || pair.Value?.Effect is EtcdSettingEffect.NeedsRestart or EtcdSettingEffect.Unknown
            select pair.Key);
    }

    public EtcdKeyEffect[] EffectsOf(IEnumerable<string> keys) => [.. keys.Distinct().Order(StringComparer.Ordinal).SelectMany(EffectsOf)];

    private IEnumerable<EtcdKeyEffect> EffectsOf(string key) => reports.Where(report => report.Reads(key))
        .GroupBy(static report => (report.Service, report.Instance, report.Rollout?.Process))
        .GroupBy(providers => providers.Select(report => FindingOf(report, key)).MaxBy(static f => EffectFinding.Precedence(f.Effect))!, static providers => providers.First())
        .OrderByDescending(static same => same.Key.Severity)
        .Select(same => new EtcdKeyEffect { Key = key, Effect = same.Key.Effect, Detail = same.Key.Detail, Setting = same.Key.Setting, Instances = [.. same] })
        .DefaultIfEmpty(new EtcdKeyEffect { Key = key, Effect = EtcdSettingEffect.Unknown, Detail = $"no instance{ofServices} reports this key" });

    private EffectFinding FindingOf(EtcdInstanceReport report, string key) =>
        changedSince[report.Revision].Contains(key) || report.RejectedRevision <= report.Revision
            ? EffectFinding.Unknown(report.Reason is null ? "the change is pending" : "the change was rejected")
            : report.Problem is not null ? EffectFinding.Unknown("the instance fails with its settings")
            : report.Effects?.Of(key, now.ModRevisionOf(key)) ?? EffectFinding.Unknown("the instance does not report effects");
}
