using System.Diagnostics.CodeAnalysis;

namespace Etcd.Client;

/// <summary>Where a member listens for clients.</summary>
/// <param name="Text">The address as configured.</param>
/// <param name="Uri">An http or https URI. For a Unix socket, its host is only a placeholder.</param>
/// <param name="SocketPath">The path of a Unix socket; null for TCP.</param>
internal sealed record EndpointAddress(string Text, Uri Uri, string? SocketPath)
{
    private const string SchemeEnd = "://";
    private const string UnquotedProblem =
        "An endpoint is invalid, and not shown because it may contain a secret. Use http://host:port, and give the credentials separately.";

    public bool IsTls => Uri.Scheme == Uri.UriSchemeHttps;

    public static EndpointAddress Parse(string text) => TryParse(text, out EndpointAddress? address)
        ? address
        : throw new FormatException(MayHaveSecret(text) ? UnquotedProblem : $"'{text}' is not a valid endpoint address.");

    public static bool LacksScheme(string text) =>
        TryParse(text, out EndpointAddress? address) && address.SocketPath is null && !text.Contains(SchemeEnd, StringComparison.Ordinal);

    /// <summary>Describes the invalid endpoints. If one may contain a secret, none is quoted: a comma in a password splits it.</summary>
    public static IEnumerable<string> FindProblems(IEnumerable<string> endpoints)
    {
        string[] invalid = [.. endpoints.Where(static endpoint => !TryParse(endpoint, out _))];
        return invalid.Any(MayHaveSecret)
            ? [UnquotedProblem]
            : invalid.Select(static endpoint => $"Endpoints has '{endpoint}', which is neither an http, https, unix or unixs URI nor host:port.");
    }

    public static bool TryParse([NotNullWhen(true)] string? text, [NotNullWhen(true)] out EndpointAddress? address)
    {
        address = null;
        if (string.IsNullOrWhiteSpace(text))
            return false;
        if (TakeScheme(text, "unix:") is { } path)
            return TryUnix(text, path, Uri.UriSchemeHttp, out address);
        if (TakeScheme(text, "unixs:") is { } securePath)
            return TryUnix(text, securePath, Uri.UriSchemeHttps, out address);
        string url = text.Contains(SchemeEnd, StringComparison.Ordinal) ? text : Uri.UriSchemeHttp + SchemeEnd + text;
        url = Replace(url, "etcd://", "http://");
        url = Replace(url, "etcds://", "https://");
        return TryHttp(text, url, out address);
    }

    // User information, a query, or the rest of a connection string.
    private static bool MayHaveSecret(string? text) => text.AsSpan().ContainsAny('@', '?', '=');

    private static bool TryUnix(string text, string path, string scheme, out EndpointAddress? address)
    {
        address = path.Length == 0 ? null : new EndpointAddress(text, new Uri(scheme + "://localhost"), path);
        return address is not null;
    }

    private static bool TryHttp(string text, string url, out EndpointAddress? address)
    {
        address = Uri.TryCreate(url, UriKind.Absolute, out Uri? uri)
            && (uri.Scheme == Uri.UriSchemeHttp || uri.Scheme == Uri.UriSchemeHttps)
            && uri.Host.Length != 0 && uri.PathAndQuery == "/" && uri.UserInfo.Length == 0
            ? new EndpointAddress(text, uri, null)
            : null;
        return address is not null;
    }

    // etcd accepts unix:///absolute, unix:/absolute, unix:relative and unix://relative.
    private static string? TakeScheme(string text, string scheme)
    {
        if (!text.StartsWith(scheme, StringComparison.OrdinalIgnoreCase))
            return null;
        string rest = text[scheme.Length..];
        return rest.StartsWith("//", StringComparison.Ordinal) ? rest[2..] : rest;
    }

    private static string Replace(string url, string scheme, string by) =>
        url.StartsWith(scheme, StringComparison.OrdinalIgnoreCase) ? by + url[scheme.Length..] : url;
}
