using Etcd.Configuration;

namespace Etcd.Ctl.Config;

/// <summary>Names the instances that do not read the layer for their service and environment.</summary>
internal static class MissedLayers
{
    public const string Problem = "do not read their SERVICE@ENVIRONMENT layer; grant it";

    private const int NamesMax = 10;

    /// <summary>One message, or none. Without changes, it covers the stored settings.</summary>
    public static async Task<string[]> DescribeAsync(EtcdSettingsStore store, IReadOnlyList<EtcdSettingChange> changes, CancellationToken cancellation)
    {
        try
        {
            IEnumerable<string>? keys = changes.Count == 0 ? null : changes.Where(static c => c.NewValue is not null).Select(static c => c.Key);
            string[] names = [.. (await store.GetInstancesWithoutLayerAsync(keys, cancellation)).Select(static r => $"{r.Service} {r.Instance}").Distinct()];
            return names.Length == 0 ? [] :
            [
                $"these instances {Problem}: "
                    + ProgressOutput.Plain(string.Join(", ", names.Take(NamesMax))) + (names.Length > NamesMax ? $" and {names.Length - NamesMax} more" : ""),
            ];
        }
        catch (EtcdConfigurationException e) when (e.Failure == EtcdSettingsFailure.Denied)
        {
            // Only --wait needs the reports, and it fails by itself.
            return [];
        }
    }
}
