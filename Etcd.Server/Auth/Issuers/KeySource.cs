using System.Text.Json.Nodes;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Auth.Issuers;

/// <summary>Where an issuer's signing keys come from: a file, a URL, or OpenID Connect discovery. Nothing in a caller's token affects that.</summary>
internal sealed record KeySource(string Issuer, string? KeysUrl, string? KeysFile, string? CaFile, string? TokenFile)
{
    private const int ResponseBytesMax = 512 * 1024;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public static bool IsSecure(string? url, bool allowsLoopback) => Uri.TryCreate(url, UriKind.Absolute, out Uri? uri) && uri.UserInfo.Length == 0
        && (uri.Scheme == Uri.UriSchemeHttps || (allowsLoopback && uri.Scheme == Uri.UriSchemeHttp && uri.IsLoopback));

    /// <summary>Returns a JSON Web Key Set. The CA and the token are read each time, so both may be rotated.</summary>
    public async Task<string> ReadAsync(CancellationToken cancellation)
    {
        if (Issuer.Length == 0)
            throw new FormatException($"{TokenFile} is unreadable, or has no token that names an issuer");

        if (KeysFile is not null)
            return await File.ReadAllTextAsync(KeysFile, cancellation);

        var url = new Uri(KeysUrl ?? Issuer.TrimEnd('/') + "/.well-known/openid-configuration");
        using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = TokenFile is null && !url.IsLoopback };
        if (CaFile is not null)
            handler.SslOptions = new TrustAnchors(PemFiles.Certificates("its caFile", IssuerList.ReadText(CaFile))).ForHttp();

        using var http = new HttpClient(handler) { Timeout = RequestTimeout, MaxResponseContentBufferSize = ResponseBytesMax };
        http.DefaultRequestHeaders.UserAgent.ParseAdd("etcd");
        if (TokenFile is not null)
            http.DefaultRequestHeaders.Authorization = new("Bearer", (await File.ReadAllTextAsync(TokenFile, cancellation)).Trim());

        string response = await http.GetStringAsync(url, cancellation);
        return KeysUrl is null ? await http.GetStringAsync(KeysUrlIn(JsonNode.Parse(response), url), cancellation) : response;
    }

    private Uri KeysUrlIn(JsonNode? discovery, Uri origin)
    {
        // OpenID Connect Discovery 1.0, section 4.3.
        if ((string?)discovery?["issuer"] is var named && named != Issuer)
            throw new FormatException($"its discovery document names the issuer {TokenRules.Quote(named)}");

        return (string?)discovery?["jwks_uri"] is { } keys && IsSecure(keys, allowsLoopback: origin.Scheme == Uri.UriSchemeHttp)
            ? new Uri(keys)
            : throw new FormatException("its discovery document has no https jwks_uri");
    }
}
