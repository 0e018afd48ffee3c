using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>An unsaved edit.</summary>
public abstract class Draft(string folder)
{
    /// <summary>The layer to which it is saved.</summary>
    public string Folder { get; set; } = folder;

    /// <summary>Names the key or the flag that it edits, with its layer.</summary>
    public abstract string Subject { get; }

    /// <exception cref="EtcdConfigurationException">The input is invalid.</exception>
    public abstract Task<EtcdSettingsPlan> PlanAsync(IEtcdClient client, CancellationToken cancellationToken);

    /// <summary>Whether a plan replaces something other than what the edit started from.</summary>
    public abstract bool Overwrites(EtcdSettingsPlan plan);
}
