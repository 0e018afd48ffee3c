using Etcd.Ctl.Connection;
using Etcd.Ctl.Diagnosis.Survey;

namespace Etcd.Ctl.Utility.Checks;

/// <summary>Reads the memory usage of the first endpoint's process from its metrics.</summary>
/// <param name="settings">The endpoint, and the certificates of the connection.</param>
internal sealed class MemoryMetric(ConnectionSettings settings)
{
    private const string Name = "process_resident_memory_bytes";

    /// <summary>Reads it.</summary>
    /// <returns>The bytes; null with the reason if they cannot be read.</returns>
    public async Task<(double? Bytes, string Reason)> ReadAsync()
    {
        (MetricsPage? page, string? failure, _) = await MetricsReader.ReadAsync(settings.AddressOf(settings.Endpoints[0]), settings.Options, CancellationToken.None);
        return page is null ? (null, $"fetch error: {failure}") : page.Value(Name) is { } bytes ? (bytes, "") : (null, $"could not find: {Name}");
    }
}
