using Etcd.Browser.Keys;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>A service or a folder, and its layers, lowest precedence first.</summary>
internal sealed record SettingsScope(string Name, IReadOnlyList<string> Layers, bool IsRejecting = false);

/// <summary>What the page offers below a prefix: the services that report their layers, and the folders, for those that do not.</summary>
internal sealed record ServiceCatalog(IReadOnlyList<SettingsScope> Services, IReadOnlyList<SettingsScope> Folders)
{
    public static async Task<ServiceCatalog> ReadAsync(IEtcdClient client, KeyRanges readable, string prefix, CancellationToken cancellationToken)
    {
        var store = new EtcdSettingsStore(client, prefix);
        FolderPage page = await new FolderReader(client.Kv, readable)
            .ReadAsync(store.Prefix, EtcdRange.Prefix(store.Prefix), 0, FolderReader.PageSize, cancellationToken);
        string[] folders = [.. page.Entries.Where(static e => e.Item is null).Select(static e => e.Path.ToString())];
        string common = store.Prefix + "common/";
        List<SettingsScope> scopes = [.. folders.Select(f => new SettingsScope(f, f != common && folders.Contains(common) ? [common, f] : [f]))];
        if (scopes.Count == 0 || readable.Within(EtcdRange.Prefix(store.Prefix)).Contains(EtcdRange.Prefix(store.Prefix)))
            scopes.Insert(0, new(store.Prefix, [store.Prefix]));

        return new(await ReadServicesAsync(store, readable, cancellationToken), scopes);
    }

    // An editor of a service need not have access to its production secrets.
    private static string[] LayersOf(EtcdInstanceReport report, KeyRanges readable) =>
    [
        .. report.Layers.Where((layer, i) =>
            i == 0 || !Layers.Refines(layer, report.Layers[i - 1]) || readable.Within(EtcdRange.Prefix(layer)).Contains(EtcdRange.Prefix(layer))),
    ];

    private static async Task<SettingsScope[]> ReadServicesAsync(EtcdSettingsStore store, KeyRanges readable, CancellationToken cancellationToken)
    {
        try
        {
            // A service that runs in two environments has two sets of layers, and appears once for each.
            return
            [
                .. from report in await store.GetInstancesAsync(cancellationToken)
                   group report by (report.Service, string.Join('\n', LayersOf(report, readable))) into reports
                   select new SettingsScope(reports.Key.Service, LayersOf(reports.First(), readable), reports.Any(static r => r.Reason is not null)),
            ];
        }
        catch (EtcdConfigurationException)
        {
            // The list of instances names the missing permission.
            return [];
        }
    }
}
