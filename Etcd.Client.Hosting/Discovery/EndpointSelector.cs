using System.Net;
using Microsoft.Extensions.ServiceDiscovery;

namespace Etcd.Client.Hosting;

/// <summary>
/// Selects the registered addresses that suit a query. HTTP URLs keep their scheme, and only those with the most preferred scheme are
/// used. Any other address, such as host:port, takes the scheme of the request.
/// </summary>
internal sealed class EndpointSelector(ServiceEndpointQuery query, ServiceDiscoveryOptions options)
{
    // A request may be upgraded to TLS, but is never downgraded.
    private readonly string[] _schemes =
    [
        .. (query.IncludedSchemes.Count == 0 ? ["https", "http"] : query.IncludedSchemes.Append("https"))
            .Where(scheme => options.AllowAllSchemes || options.AllowedSchemes.Contains(scheme, StringComparer.OrdinalIgnoreCase)),
    ];

    public ServiceEndpoint[] Select(IReadOnlyList<EtcdServiceEndpoint> endpoints)
    {
        (EndPoint? Address, string? Name)[] all = [.. endpoints.Select(static e => (Address: Parse(e.Address), Name: EndpointNames.Of(e)))
            .Where(e => e.Address is not null && (query.EndpointName is not { Length: > 0 } wanted
                || wanted.Equals(e.Name ?? (e.Address as UriEndPoint)?.Uri.Scheme, StringComparison.OrdinalIgnoreCase)))];
        // Select by scheme before selecting by name, so that an endpoint's name never causes a request to go without TLS.
        string? preferred = _schemes.FirstOrDefault(scheme => all.Any(e => HasScheme(e.Address!, scheme)));
        all = [.. all.Where(e => e.Address is not UriEndPoint || HasScheme(e.Address, preferred))];
        return [.. all.Where(e => IsUsual(e.Name) || !all.Any(static other => IsUsual(other.Name))).Select(static e => ServiceEndpoint.Create(e.Address!))];
    }

    /// <summary>The query.</summary>
    public override string ToString() => query.ToString() ?? "";

    /// <summary>
    /// Whether a name is that of a default endpoint. As in .NET's configuration, default endpoints are named after their schemes,
    /// and serve queries that have no endpoint name.
    /// </summary>
    private static bool IsUsual(string? name) => name?.ToUpperInvariant() is null or "DEFAULT" or "HTTP" or "HTTPS";

    private static bool HasScheme(EndPoint endpoint, string? scheme) =>
        endpoint is UriEndPoint url && url.Uri.Scheme.Equals(scheme, StringComparison.OrdinalIgnoreCase);

    /// <summary>Parses host:port or a URL; returns null for anything else.</summary>
    public static EndPoint? Parse(string address)
    {
        bool isUrl = address.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(isUrl ? address : "http://" + address, UriKind.Absolute, out Uri? uri) || uri.Host.Length == 0 || uri.Port < 0)
            return null;
        if (isUrl && uri.Scheme is "http" or "https")
            return new UriEndPoint(uri);
        return IPAddress.TryParse(uri.IdnHost, out IPAddress? ip) ? new IPEndPoint(ip, uri.Port) : new DnsEndPoint(uri.IdnHost, uri.Port);
    }
}
