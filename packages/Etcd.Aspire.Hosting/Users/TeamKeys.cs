namespace Aspire.Hosting.Users;

/// <summary>The prefixes that people need to view or to own a service. An owner reads <see cref="Read"/>, and writes <see cref="Owned"/>.</summary>
/// <param name="Service">The service's own keys.</param>
/// <param name="Environments">The environments whose layers all services share, besides the standard ones.</param>
/// <param name="Locks">Prefixes of the names of the service's locks, schedules and partitions.</param>
internal sealed record TeamKeys(ServicePrefixes Service, string[] Environments, string[] Locks)
{
    private static readonly string[] SharedLayers = ["common", "Development", "Staging", "Production"];

    /// <summary>The shared layers and the status reports of the service.</summary>
    public IEnumerable<string> Read =>
        [.. SharedLayers.Union(Environments).SelectMany(name => WithRecords(Service.Layer(name)[0])), $"config-status/{Service.SettingsName}/"];

    /// <summary>The service's layers in all environments, and its locks. A viewer reads these.</summary>
    public IEnumerable<string> Owned
    {
        get
        {
            string layer = Service.Layer(Service.SettingsName)[0];
            return [.. WithRecords(layer), .. WithRecords(layer[..^1] + "@"), .. Locks.SelectMany(Service.Locks)];
        }
    }

    /// <summary>A prefix of settings, and those of its history and of its rollouts' candidates.</summary>
    public static string[] WithRecords(string prefix)
    {
        int root = prefix.IndexOf('/', StringComparison.Ordinal);
        return [prefix, prefix.Insert(root, "@history"), prefix.Insert(root, "@rollout")];
    }
}
