using Etcd.Client;

namespace Aspire.Hosting.Users;

/// <summary>The prefixes that Etcd.Configuration, Etcd.Client and their hosting packages use for a service, by their conventions.</summary>
/// <param name="SettingsName">Names its settings layer and its status reports.</param>
/// <param name="HostName">Names its registration.</param>
/// <param name="SettingsPrefix">The prefix above the layers, with or without the final slash.</param>
internal sealed record ServicePrefixes(string SettingsName, string HostName, string SettingsPrefix)
{
    public static readonly string[] OwnLocks = ["[service]/"];

    /// <summary>The prefixes that the service reads, except for the layers of its environment.</summary>
    public IEnumerable<string> Read => [.. Layer("common"), .. Layer(SettingsName), "services/"];

    /// <param name="locks">Prefixes of the names of its locks; null for its own.</param>
    public IEnumerable<string> ReadWrite(string[]? locks) =>
        [$"config-status/{SettingsName}/", $"services/{HostName}/", .. (locks ?? OwnLocks).SelectMany(Locks)];

    /// <summary>A layer's settings, and the candidates of its rollouts.</summary>
    public string[] Layer(string name)
    {
        string layer = SettingsPrefix.EndsWith('/') ? $"{SettingsPrefix}{name}/" : $"{SettingsPrefix}/{name}/";
        return [layer, layer.Insert(layer.IndexOf('/', StringComparison.Ordinal), "@rollout")];
    }

    /// <summary>The keys of locks, elections, schedules and partitions whose names have a prefix.</summary>
    public string[] Locks(string prefix)
    {
        string name = WorkNames.Expand(prefix, SettingsName);
        string escaped = WorkNames.Escape(name);
        return [$"locks/{name}", $"elections/{name}", $"rwlocks/{escaped}", $"semaphores/{escaped}", $"partitions/{escaped}", $"schedules/{escaped}"];
    }
}
