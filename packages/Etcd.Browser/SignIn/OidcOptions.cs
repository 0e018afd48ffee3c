using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace Etcd.Browser.SignIn;

/// <summary>The OpenID Connect provider, and this program's registration there.</summary>
internal sealed record OidcOptions(Uri Issuer, string ClientId)
{
    /// <summary>Null for a public client.</summary>
    public Secret? ClientSecret { get; init; }

    /// <summary>The scopes besides openid; null for the default ones.</summary>
    public IReadOnlyList<string>? Scopes { get; init; }

    /// <summary>Additional parameters of the authorization request.</summary>
    public IReadOnlyDictionary<string, string> Parameters { get; init; } = new Dictionary<string, string>();

    /// <summary>Whether the cluster gets the ID token instead of the access token.</summary>
    public bool UsesIdToken { get; init; }

    /// <summary>The provider's CAs; null for the system's.</summary>
    public X509Certificate2Collection? Authorities { get; init; }

    /// <summary>Token requests must repeat this parameter (RFC 8707).</summary>
    public string? Resource => Parameters.GetValueOrDefault("resource");

    /// <summary>The scopes to request. By default they include offline_access, unless the provider lists its scopes without it.</summary>
    public IEnumerable<string> ScopesAt(OpenIdConnectConfiguration provider)
    {
        bool isOffline = provider.ScopesSupported.Count == 0 || provider.ScopesSupported.Contains(OpenIdConnectScope.OfflineAccess);
        IEnumerable<string> further = Scopes ?? (isOffline ? ["profile", "email", OpenIdConnectScope.OfflineAccess] : ["profile", "email"]);
        return further.Prepend(OpenIdConnectScope.OpenId).Distinct();
    }
}
