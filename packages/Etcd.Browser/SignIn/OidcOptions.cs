using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;

namespace Etcd.Browser.SignIn;

/// <summary>The OpenID Connect provider, and this program's registration there.</summary>
internal sealed record OidcOptions(Uri Issuer, string ClientId)
{
    /// <summary>Null for a public client.</summary>
    public Secret? ClientSecret { get; init; }

    public IReadOnlyList<string> Scopes { get; init; } = [];

    /// <summary>Additional parameters of the authorization request.</summary>
    public IReadOnlyDictionary<string, string> Parameters { get; init; } = new Dictionary<string, string>();

    /// <summary>Whether the cluster gets the ID token instead of the access token.</summary>
    public bool UsesIdToken { get; init; }

    /// <summary>The provider's CAs; null for the system's.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>Token requests must repeat this parameter (RFC 8707).</summary>
    public string? Resource => Parameters.GetValueOrDefault("resource");
}
