using Etcd.Client;
using Etcd.Configuration;

namespace Aspire.Hosting.Run;

/// <summary>The settings files with which a cluster is seeded, once per run.</summary>
internal sealed class SettingsSeed
{
    private const string Author = "AppHost";

    private readonly List<(string Path, string Prefix)> _files = [];
    private (string Prefix, Dictionary<string, string?> Settings, string Names)[] _pending = [];

    public void Add(string path, string prefix) => _files.Add((path, prefix.EndsWith('/') ? prefix : prefix + "/"));

    /// <summary>Reads the files before anything starts, so that a mistake fails the start instead of leaving services waiting.</summary>
    /// <exception cref="DistributedApplicationException">A file is missing or malformed.</exception>
    public void Read() => _pending =
    [
        .. from file in _files
           group file.Path by file.Prefix into paths
           select (paths.Key, Merge(paths), string.Join(", ", paths.Select(Path.GetFileName))),
    ];

    /// <summary>Writes the settings, unless that is done. Safe to repeat after a failure, and to call concurrently.</summary>
    /// <returns>Why it failed; null on success.</returns>
    public async Task<string?> TryApplyAsync(IEtcdClient client, CancellationToken cancellationToken)
    {
        foreach ((string prefix, Dictionary<string, string?> settings, string names) in _pending)
        {
            try
            {
                await new EtcdSettingsStore(client, prefix).SeedAsync(settings, Author, $"Seed from {names}", cancellationToken);
            }
            catch (Exception e) when (e is EtcdException or EtcdConfigurationException or EtcdSettingsConflictException)
            {
                return $"Cannot seed '{prefix}' from {names}: {e.Message}";
            }
        }

        _pending = [];
        return null;
    }

    private static Dictionary<string, string?> Merge(IEnumerable<string> paths)
    {
        var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (string path in paths)
        {
            try
            {
                foreach ((string name, string? value) in EtcdSettingsFile.Read(path))
                    settings[name] = value;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or EtcdConfigurationException)
            {
                throw new DistributedApplicationException($"WithSettings cannot read {Path.GetFileName(path)}: {e.Message}", e);
            }
        }

        return settings;
    }
}
