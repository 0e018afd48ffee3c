using System.Net;
using System.Security.Authentication;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace Etcd.Browser.SignIn;

/// <summary>Reads the provider's tokens and renews them, which ASP.NET Core's handler does not. The cluster validates them.</summary>
internal sealed partial class TokenEndpoint(OidcOptions oidc, OpenIdConnectOptions handler, ILogger logger)
{
    private const int DescriptionLengthMax = 300;

    /// <exception cref="AuthenticationException">The response has no token that a cluster could accept.</exception>
    public Grant Read(OpenIdConnectMessage response)
    {
        string token = (oidc.UsesIdToken ? response.IdToken : response.AccessToken)
            ?? throw new AuthenticationException($"The identity provider returned no {(oidc.UsesIdToken ? "ID" : "access")} token.");
        if (Parse(token) is not { IsEncrypted: false } jwt)
        {
            throw new AuthenticationException("The identity provider issued an opaque access token, which the cluster cannot verify. "
                + "Request the cluster's audience with --oidc-scope or --oidc-parameter, or use --oidc-token id.");
        }

        Secret? refreshToken = response.RefreshToken is { Length: > 0 } given ? new Secret(given) : null;
        return new Grant(new Secret(token), new DateTimeOffset(jwt.ValidTo, TimeSpan.Zero), refreshToken);
    }

    /// <summary>Redeems a refresh token; returns null if a retry cannot succeed.</summary>
    /// <param name="person">Whose token it is, for the log.</param>
    /// <param name="refreshToken">The refresh token.</param>
    /// <param name="granted">The scopes that the sign-in's response has listed; null if it has granted the requested ones.</param>
    /// <exception cref="AuthenticationException">Any other failure.</exception>
    public async Task<Grant?> RenewAsync(string person, Secret refreshToken, string? granted = null)
    {
        var request = new OpenIdConnectMessage
        {
            GrantType = OpenIdConnectGrantTypes.RefreshToken,
            RefreshToken = refreshToken.Value,
            ClientId = oidc.ClientId,
            ClientSecret = oidc.ClientSecret?.Value,
            Resource = oidc.Resource,
        };
        bool isFinal = false;
        try
        {
            OpenIdConnectConfiguration provider = await handler.ConfigurationManager!.GetConfigurationAsync(CancellationToken.None);
            // Entra ID needs the scopes again, and lists only the API's. Others refuse any that they have not granted (RFC 6749, section 6).
            request.Scope = string.Join(' ', granted is { Length: > 0 } ? granted.Split(' ').Union([OpenIdConnectScope.OpenId]) : oidc.ScopesAt(provider));
            using var form = new FormUrlEncodedContent(request.Parameters);
            using HttpResponseMessage response = await handler.Backchannel.PostAsync(new Uri(provider.TokenEndpoint), form);
            OpenIdConnectMessage body = response.Content.Headers.ContentType?.MediaType == "application/json"
                ? new(await response.Content.ReadAsStringAsync())
                : new();
            // After a success the refresh token may be spent, even if the response is of no use.
            isFinal = response.IsSuccessStatusCode ? body.AccessToken is not null
                : response.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                    && body.Error is not (null or "server_error" or "temporarily_unavailable");
            return response.IsSuccessStatusCode
                ? Read(body)
                : throw new AuthenticationException(Describe(
                    body.Error ?? $"status {response.StatusCode:D}", body.ErrorDescription?.Replace(refreshToken.Value, "***", StringComparison.Ordinal)));
        }
        catch (Exception e)
        {
            string reason = Explain(e);
            LogFailure(logger, person, reason);
            return isFinal ? null : throw new AuthenticationException(reason);
        }
    }

    /// <summary>Describes a failed request to the provider, for the person and the log.</summary>
    public static string Explain(Exception failure) => failure switch
    {
        AuthenticationException => failure.Message,
        HttpRequestException { InnerException: AuthenticationException tls } =>
            $"TLS to the identity provider failed. For a private CA, set --oidc-cacert. {tls.Message}",
        HttpRequestException => $"The identity provider is unreachable: {failure.GetBaseException().Message}",
        OperationCanceledException => "The identity provider did not respond.",
        // The parser may quote the response, with its tokens.
        ArgumentException or System.Text.Json.JsonException => "The identity provider's response is invalid.",
        { InnerException: { } cause } => Explain(cause),
        _ when failure.Data["status_code"] is HttpStatusCode status =>
            $"The identity provider's metadata is unavailable (status {status:D}). Check --oidc-issuer.",
        _ when failure.Data["error"] is string error => Describe(error, failure.Data["error_description"] as string),
        _ => failure.Message,
    };

    // ASP.NET Core's handler fills in a text of its own where the description is missing.
    private static string Describe(string error, string? description) => description is null or "" or "error_description is null"
        ? $"The identity provider responded with {error}."
        : $"The identity provider responded with {error}: {description[..Math.Min(description.Length, DescriptionLengthMax)].ReplaceLineEndings(" ")}";

    private static JsonWebToken? Parse(string token)
    {
        try
        {
            return new JsonWebToken(token);
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return null;
        }
    }

    [LoggerMessage(LogLevel.Warning, "The token of {Person} was not renewed. {Reason}")]
    private static partial void LogFailure(ILogger logger, string person, string reason);
}
