using Etcd.Client;
using Etcd.Configuration;

namespace Etcd.Browser.Settings;

/// <summary>An unsaved edit.</summary>
public abstract class Draft(string folder)
{
    /// <summary>The layer to which it is saved.</summary>
    public string Folder { get; set; } = folder;

    /// <summary>The key that it edits, or the folder of a flag's keys.</summary>
    public abstract string Subject { get; }

    /// <summary>The edit in the batch that it started from, and therefore includes.</summary>
    public Draft? Predecessor { get; protected set; }

    /// <exception cref="EtcdConfigurationException">The input is invalid.</exception>
    public abstract Task<EtcdSettingsPlan> PlanAsync(IEtcdClient client, CancellationToken cancellationToken);

    /// <summary>Whether a plan replaces something other than what the edit started from.</summary>
    public abstract bool Overwrites(EtcdSettingsPlan plan);
}
