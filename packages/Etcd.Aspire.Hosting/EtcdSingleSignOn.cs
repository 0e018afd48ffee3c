namespace Aspire.Hosting;

/// <summary>How people sign in to a published browser with OpenID Connect. Register <c>{publicUrl}/signin-oidc</c> as the redirect URI.</summary>
public sealed class EtcdSingleSignOn
{
    /// <summary>The provider's https URL, exactly as its ID tokens state it.</summary>
    public required string Issuer { get; init; }

    /// <summary>The provider's CA for the members and the browser, as a PEM file in base64; null (the default) for the system's CAs.</summary>
    public string? CaData { get; init; }

    /// <summary>The browser's client ID at the provider.</summary>
    public required string ClientId { get; init; }

    /// <summary>Its secret; null (the default) for a public client.</summary>
    public IResourceBuilder<ParameterResource>? ClientSecret { get; init; }

    /// <summary>The audience of the access tokens that members accept; null (the default) to use ID tokens instead.</summary>
    public string? Audience { get; init; }

    /// <summary>The issuer of those access tokens, if it is not <see cref="Issuer"/>, as with Entra ID's version 1. Requires <see cref="Audience"/>.</summary>
    public string? AccessTokenIssuer { get; init; }

    /// <summary>The scopes to request besides openid; empty for profile, email and, if the provider supports it, offline_access.</summary>
    public IList<string> Scopes { get; } = [];

    /// <summary>Further parameters of the sign-in request, such as <c>audience</c> or <c>prompt</c>.</summary>
    public IDictionary<string, string> Parameters { get; } = new Dictionary<string, string>();

    /// <summary>The claim that names a person in the audit log; "email" by default.</summary>
    public string NameClaim { get; init; } = "email";

    /// <summary>Who has access. The first group that matches a person applies.</summary>
    public IList<EtcdUserGroup> Groups { get; } = [];
}
