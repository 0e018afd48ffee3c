using Etcd.Browser.Keys;
using Etcd.Browser.Permissions;
using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>A service or a folder, and its layers, lowest precedence first.</summary>
internal sealed record SettingsScope(string Name, IReadOnlyList<string> Layers, bool IsRejecting = false);

/// <summary>What the page offers below a prefix: the services that report their layers, and the folders, for those that do not.</summary>
internal sealed record ServiceCatalog(IReadOnlyList<SettingsScope> Services, IReadOnlyList<SettingsScope> Folders)
{
    public static async Task<ServiceCatalog> ReadAsync(IEtcdClient client, Access access, string prefix, CancellationToken cancellationToken)
    {
        var store = new EtcdSettingsStore(client, prefix) { ReportingServices = access.ReportingServices };
        FolderPage page = await new FolderReader(client.Kv, access.Readable)
            .ReadAsync(store.Prefix, EtcdRange.Prefix(store.Prefix), 0, FolderReader.PageSize, cancellationToken);
        string[] folders = [.. page.Entries.Where(static e => e.Item is null).Select(static e => e.Path.ToString())];
        string common = store.Prefix + "common/";
        List<SettingsScope> scopes = [.. folders.Select(f => new SettingsScope(f, f != common && folders.Contains(common) ? [common, f] : [f]))];
        if (scopes.Count == 0 || access.Readable.Covers(store.Prefix))
            scopes.Insert(0, new(store.Prefix, [store.Prefix]));

        // A service that runs in two environments has two sets of layers, and appears once for each. The user's own come first.
        IEnumerable<SettingsScope> services =
            from report in access.ReportingServices is [] ? [] : await store.GetInstancesAsync(cancellationToken)
            group report by (report.Service, string.Join('\n', report.Layers)) into reports
            let layers = reports.First().Layers
            let hidden = layers.Count(layer => !access.Readable.Covers(Layers.RangeOf(layer)))
            where hidden < layers.Count
            orderby layers.Any(layer => access.MayEdit(Layers.FolderOf(layer))) descending, hidden
            select new SettingsScope(reports.Key.Service, layers, reports.Any(static r => r.Reason is not null));
        return new([.. services], scopes);
    }
}
