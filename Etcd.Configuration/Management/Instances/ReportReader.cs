using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Protocol.Errors;
using static Etcd.Configuration.Formats.BookkeepingKeys;

namespace Etcd.Configuration.Management;

/// <summary>
/// The only reader of status reports. It ignores reports that are not stored under their own service's name, because
/// permissions protect only the key and not its content. Thread-safe.
/// </summary>
/// <param name="kv">The keys.</param>
/// <param name="prefix">
/// The settings' prefix. If the user may not read all reports, only those of the service that it names are read.
/// </param>
/// <param name="services">The only services to ask for; null for all.</param>
internal sealed class ReportReader(IEtcdKv kv, string prefix, IReadOnlyList<string>? services)
{
    private volatile string[]? _services = services?.Distinct().ToArray();

    /// <summary>
    /// A qualifier for messages about instances, such as " of Orders", if only some services' reports are read; otherwise empty.
    /// </summary>
    public string OfServices => _services is [_, ..] some ? $" of {string.Join(" or ", some)}" : "";

    /// <summary>A warning that only some services' reports are read; null if all are.</summary>
    public string? CoverageWarning => _services is [_, ..] some
        ? $"Only the reports of {string.Join(", ", some)} were read, so other services that read these settings are not checked."
        : null;

    /// <param name="revision">The revision; 0 for the current one.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="EtcdConfigurationException">The user may not read them.</exception>
    public async Task<EtcdInstanceReport[]> ReadAsync(long revision, CancellationToken cancellation)
    {
        if (_services is { } known)
            return await ReadAsync([.. known.Select(FolderOf)], revision, cancellation).ConfigureAwait(false);

        try
        {
            return await ReadAsync([ReportPrefix], revision, cancellation).ConfigureAwait(false);
        }
        catch (EtcdConfigurationException)
        {
            foreach (string service in LayerOwners.ServicesNamedBy(prefix))
            {
                try
                {
                    EtcdInstanceReport[] reports = await ReadAsync([FolderOf(service)], revision, cancellation).ConfigureAwait(false);
                    _services = [service];
                    return reports;
                }
                catch (EtcdConfigurationException)
                {
                    // Rethrow the first error instead, because it names the permission that always helps.
                }
            }

            throw;
        }
    }

    private static string FolderOf(string service) => $"{ReportPrefix}{service}/";

    private static EtcdInstanceReport? Parse(EtcdKeyValue item) =>
        StoredJson.TryRead(item, StoredJson.Stored.EtcdInstanceReport) is { } report
        && item.Key.ToString().StartsWith(FolderOf(report.Service), StringComparison.Ordinal) && !report.Layers.Contains(null)
            ? report with { Origin = (item.Key, item.Lease) }
            : null;

    private static string Denial(string folder) => $"Permission denied: instance reports need read access to '{folder}'.";

    private async Task<EtcdInstanceReport[]> ReadAsync(string[] folders, long revision, CancellationToken cancellation)
    {
        if (folders.Length == 0)
            throw new EtcdConfigurationException(Denial(ReportPrefix)) { Failure = EtcdSettingsFailure.Denied };

        List<EtcdInstanceReport> reports = [];
        foreach (string folder in folders.Order(StringComparer.Ordinal))
        {
            try
            {
                reports.AddRange(await kv.ListAsync(EtcdRange.Prefix(folder), new EtcdListOptions { Revision = revision }, cancellation)
                    .Select(Parse).OfType<EtcdInstanceReport>().ToListAsync(cancellation).ConfigureAwait(false));
            }
            catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
            {
                throw new EtcdConfigurationException(Denial(folder), e);
            }
        }

        var owners = new LayerOwners(reports);
        return [.. reports.Select(report => report with { Owners = owners })];
    }
}
