using Etcd.Client;
using Etcd.Configuration;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Run;

/// <summary>The settings files with which a cluster is seeded, once per run.</summary>
internal sealed partial class SettingsSeed
{
    private const string Author = "AppHost";

    private readonly List<(string Path, string Prefix)> _files = [];
    private (string Prefix, IReadOnlyDictionary<string, string?> Settings, string Names)[] _pending = [];

    public void Add(string path, string prefix) => _files.Add((path, prefix.EndsWith('/') ? prefix : prefix + "/"));

    /// <summary>Reads the files before anything starts, so that a mistake fails the start instead of leaving services waiting.</summary>
    /// <exception cref="DistributedApplicationException">A file is missing or malformed.</exception>
    public void Read() => _pending =
    [
        .. from file in _files
           group file.Path by file.Prefix into paths
           select (paths.Key, EtcdSettingsFile.Merge(paths.Select(ReadFile)), string.Join(", ", paths.Select(Path.GetFileName))),
    ];

    /// <summary>Writes the settings, unless that is done. Safe to repeat after a failure, and to call concurrently.</summary>
    /// <returns>Why it failed; null on success.</returns>
    /// <exception cref="EtcdException">The failure is transient.</exception>
    public async Task<string?> TryApplyAsync(IEtcdClient client, ILogger logger, CancellationToken cancellationToken)
    {
        foreach ((string prefix, IReadOnlyDictionary<string, string?> settings, string names) in _pending)
        {
            try
            {
                var store = new EtcdSettingsStore(client, prefix);
                foreach (string warning in (await store.SeedAsync(settings, Author, $"Seed from {names}", cancellationToken)).Warnings)
                    LogWarning(logger, prefix, names, warning);
            }
            catch (Exception e) when (e is EtcdException { IsTransient: false } or EtcdConfigurationException or EtcdSettingsConflictException)
            {
                return $"Cannot seed '{prefix}' from {names}: {e.Message}";
            }
        }

        _pending = [];
        return null;
    }

    [LoggerMessage(LogLevel.Warning, "Seeding '{Prefix}' from {Files}: {Warning}")]
    private static partial void LogWarning(ILogger logger, string prefix, string files, string warning);

    private static IReadOnlyDictionary<string, string?> ReadFile(string path)
    {
        try
        {
            return EtcdSettingsFile.Read(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or EtcdConfigurationException)
        {
            throw new DistributedApplicationException($"WithSettings cannot read {Path.GetFileName(path)}: {e.Message}", e);
        }
    }
}
