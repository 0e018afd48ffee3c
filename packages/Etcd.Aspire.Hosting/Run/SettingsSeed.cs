using Etcd.Client;
using Etcd.Configuration;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Run;

/// <summary>The settings files and sealed parameters with which a cluster is seeded, once per run.</summary>
internal sealed partial class SettingsSeed
{
    private const string Author = "AppHost";

    private readonly List<(string Path, string Prefix)> _files = [];
    private readonly Dictionary<string, SealedSettings> _sealed = [];
    private (string Prefix, IReadOnlyDictionary<string, string?> Settings, string Names)[] _pending = [];

    /// <summary>The merged files by prefix, after <see cref="Read"/>.</summary>
    public IEnumerable<KeyValuePair<string, IReadOnlyDictionary<string, string?>>> Pending =>
        _pending.Select(static seed => KeyValuePair.Create(seed.Prefix, seed.Settings));

    public void Add(string path, string prefix) => _files.Add((path, prefix.EndsWith('/') ? prefix : prefix + "/"));

    public void Add(SealedSettings settings) => _sealed.Add(settings.Prefix, settings);

    /// <summary>Reads the files before anything starts, so that a mistake fails the start instead of leaving services waiting.</summary>
    /// <exception cref="DistributedApplicationException">A file is missing or malformed.</exception>
    public void Read() => _pending =
    [
        .. from prefix in _files.Select(static file => file.Prefix).Union(_sealed.Keys)
           let paths = _files.Where(file => file.Prefix == prefix).Select(static file => file.Path)
           let names = paths.Select(Path.GetFileName).Concat(_sealed.ContainsKey(prefix) ? ["sealed parameters"] : [])
           select (prefix, EtcdSettingsFile.Merge(paths.Select(ReadFile)), string.Join(", ", names)),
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
                IReadOnlyDictionary<string, string?> all = _sealed.TryGetValue(prefix, out SealedSettings? secrets)
                    ? EtcdSettingsFile.Merge([settings, await secrets.SealAsync(store, cancellationToken)])
                    : settings;

                // The services start after this, so any report is from an earlier run. The AppHost alone decides what is sealed.
                const EtcdSettingsWaivers Waivers = EtcdSettingsWaivers.Check | EtcdSettingsWaivers.Plaintext;
                foreach (string warning in (await store.SeedWithAsync(all, Waivers, Author, $"Seed from {names}", cancellationToken)).Warnings)
                    LogWarning(logger, prefix, names, warning);
            }
            catch (Exception e) when (e is EtcdException { IsTransient: false } or EtcdConfigurationException or EtcdSettingsConflictException
                or DistributedApplicationException)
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
