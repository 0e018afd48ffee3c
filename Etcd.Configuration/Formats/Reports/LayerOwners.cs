namespace Etcd.Configuration.Formats;

/// <summary>
/// Determines which service a key belongs to. A report may name any layer, but only a service's own user can store a report
/// under that service's name. So <c>config/Orders/</c> and <c>config/Orders@Production/</c> belong to Orders as long as a
/// report of Orders names such a layer.
/// </summary>
internal sealed class LayerOwners(IEnumerable<EtcdInstanceReport> reports)
{
    private readonly HashSet<string> _owned =
    [
        .. from layer in reports.SelectMany(static r => r.Layers, static (r, name) => (Service: r.Service.Split('/')[0], Name: name)).Distinct()
           from folder in FoldersOf(layer.Name)
           where folder.End == layer.Name.Length && folder.Service == layer.Service
           select folder.Path,
    ];

    /// <summary>
    /// The layers that all services read. The layer of an environment with any other name looks like a service's layer.
    /// </summary>
    public static IReadOnlyList<string> Shared { get; } = ["common", "Development", "Staging", "Production"];

    /// <summary>The services that the folders of a key or prefix may be named for, outermost first.</summary>
    public static IEnumerable<string> ServicesNamedBy(string key) => FoldersOf(key).Select(static folder => folder.Service).Distinct();

    /// <summary>
    /// The service that owns a key; null if no service does. The outermost folder decides, or Billing could claim
    /// <c>config/Orders/Billing/</c>.
    /// </summary>
    public string? Of(string key) => _owned.Count == 0 ? null : FoldersOf(key).FirstOrDefault(folder => _owned.Contains(folder.Path)).Service;

    // Skips the top folder, which contains the layers of all services. A path has neither the environment nor the final slash.
    private static IEnumerable<(string Path, string Service, int End)> FoldersOf(string key)
    {
        // Layers come from reports, and the work for one grows with the square of its depth.
        const int DepthMax = 8;
        int start = key.IndexOf('/', StringComparison.Ordinal) + 1;
        for (int depth = 0; depth < DepthMax && key.IndexOf('/', start) is > 0 and int slash; depth++, start = slash + 1)
        {
            string service = key[start..slash].Split('@')[0];
            if (service.Length == 0 || Shared.Contains(service))
                yield break;
            yield return (key[..(start + service.Length)], service, slash + 1);
        }
    }
}
