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
        EndPoint[] all = [.. ByName(endpoints).Select(static endpoint => Parse(endpoint.Address)).OfType<EndPoint>()];
        string? preferred = _schemes.FirstOrDefault(scheme => all.Any(e => HasScheme(e, scheme)));
        return [.. all.Where(e => e is not UriEndPoint || HasScheme(e, preferred)).Select(static e => ServiceEndpoint.Create(e))];
    }

    /// <summary>The query.</summary>
    public override string ToString() => query.ToString() ?? "";

    /// <summary>As in .NET's configuration, the usual endpoints are named after their schemes, and serve queries without a name.</summary>
    private IEnumerable<EtcdServiceEndpoint> ByName(IReadOnlyList<EtcdServiceEndpoint> all)
    {
        if (query.EndpointName is { Length: > 0 } wanted)
            return all.Where(e => wanted.Equals(EndpointNames.Of(e) ?? (Parse(e.Address) as UriEndPoint)?.Uri.Scheme, StringComparison.OrdinalIgnoreCase));
        EtcdServiceEndpoint[] usual = [.. all.Where(static e => EndpointNames.Of(e)?.ToUpperInvariant() is null or "DEFAULT" or "HTTP" or "HTTPS")];
        return usual.Length > 0 ? usual : all;
    }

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
