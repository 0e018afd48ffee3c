using Etcd.Client;
using Etcd.Configuration;
using Etcd.Protocol.Errors;

namespace Etcd.Browser.Settings;

/// <summary>Finds the settings that are not in effect, by comparing etcd with the revisions that rejecting instances still run.</summary>
internal static class Rejections
{
    // Each costs a read of all layers at every poll. Instances that reject the same change usually run the same revision.
    private const int RevisionsReadMax = 8;

    public static async Task<IReadOnlyList<RejectedSetting>> FindAsync(
        IEtcdClient client,
        EtcdConfigurationSource source,
        IReadOnlyList<EtcdEffectiveSetting> stored,
        IEnumerable<EtcdInstanceReport> rejecting,
        CancellationToken cancellationToken)
    {
        List<RejectedSetting> found = [];
        foreach ((int index, IGrouping<long, EtcdInstanceReport> reports) in rejecting.GroupBy(RevisionOf).Index())
        {
            IReadOnlyList<EtcdEffectiveSetting>? running = reports.Key > 0 && index < RevisionsReadMax
                ? await TryExplainAsync(client, source, reports.Key, cancellationToken)
                : null;
            IEnumerable<RejectedSetting> changes = running is null
                ? stored.Where(s => s.Item.ModRevision > reports.Key).Select(static s => new RejectedSetting(s, null, IsKnown: false, 0))
                : Compare(stored, running);
            found.AddRange(changes.Select(change => change with { Instances = reports.Count(r => Reads(r, change.Stored ?? change.InUse!)) }));
        }

        return
        [
            .. from change in found
               where change.Instances > 0
               group change by (change.Stored, change.InUse?.Name, change.InUse?.Value, change.IsKnown) into same
               select same.First() with { Instances = same.Sum(static change => change.Instances) },
        ];
    }

    // After a restore, an instance runs a revision of the old store, which means nothing in this one.
    public static long RevisionOf(EtcdInstanceReport report) => report.RejectedRevision <= report.Revision ? 0 : report.Revision;

    private static bool Reads(EtcdInstanceReport report, EtcdEffectiveSetting setting) =>
        report.Layers.Any(layer => layer == "" || Layers.Contains(layer, setting.Item.Key.ToString()));

    private static IEnumerable<RejectedSetting> Compare(IReadOnlyList<EtcdEffectiveSetting> stored, IReadOnlyList<EtcdEffectiveSetting> running)
    {
        // The names in flag lists repeat, once for each layer.
        ILookup<string, EtcdEffectiveSetting> before = running.ToLookup(static s => s.Name, StringComparer.OrdinalIgnoreCase);
        var names = stored.Select(static s => s.Name).ToHashSet(StringComparer.OrdinalIgnoreCase);
        return
        [
            .. from setting in stored
               let old = before[setting.Name].MaxBy(s => s.Layer == setting.Layer)
               where old is null || old.Value != setting.Value
               select new RejectedSetting(setting, old, IsKnown: true, 0),
            .. running.Where(s => !names.Contains(s.Name)).Select(static s => new RejectedSetting(null, s, IsKnown: true, 0)),
        ];
    }

    private static async Task<IReadOnlyList<EtcdEffectiveSetting>?> TryExplainAsync(
        IEtcdClient client, EtcdConfigurationSource source, long revision, CancellationToken cancellationToken)
    {
        try
        {
            return await source.ExplainAtAsync(client, revision, cancellationToken);
        }
        catch (EtcdException e) when (e is EtcdCompactedException || e.ErrorId == EtcdErrorId.FutureRevision)
        {
            return null;
        }
    }
}
