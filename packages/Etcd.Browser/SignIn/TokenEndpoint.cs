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

    // A session's renewals never overlap.
    private bool _needsScopes;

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
    /// <exception cref="AuthenticationException">Any other failure.</exception>
    public async Task<Grant?> RenewAsync(string person, Secret refreshToken)
    {
        bool isFinal = false;
        try
        {
            (HttpStatusCode status, OpenIdConnectMessage body) = await RedeemAsync(refreshToken, _needsScopes);
            // Entra ID refuses a refresh without scopes if the client is also the API. Other providers refuse scopes, so they come second.
            if (status == HttpStatusCode.BadRequest && !_needsScopes && await RedeemAsync(refreshToken, hasScopes: true) is { Body.Error: not "invalid_scope" } second)
                (status, body, _needsScopes) = (second.Status, second.Body, second.Status == HttpStatusCode.OK);

            // After a success the refresh token may be spent, even if the response is of no use.
            bool succeeded = (int)status is >= 200 and < 300;
            isFinal = succeeded ? body.AccessToken is not null
                : status is HttpStatusCode.BadRequest or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                    && body.Error is not (null or "server_error" or "temporarily_unavailable");
            string? description = body.ErrorDescription?.Replace(refreshToken.Value, "***", StringComparison.Ordinal);
            return succeeded ? Read(body) : throw new AuthenticationException(Describe(body.Error ?? $"status {status:D}", description));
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

    private async Task<(HttpStatusCode Status, OpenIdConnectMessage Body)> RedeemAsync(Secret refreshToken, bool hasScopes)
    {
        OpenIdConnectConfiguration provider = await handler.ConfigurationManager!.GetConfigurationAsync(CancellationToken.None);
        var request = new OpenIdConnectMessage
        {
            GrantType = OpenIdConnectGrantTypes.RefreshToken,
            RefreshToken = refreshToken.Value,
            ClientId = oidc.ClientId,
            ClientSecret = oidc.ClientSecret?.Value,
            Resource = oidc.Resource,
            Scope = hasScopes ? string.Join(' ', oidc.ScopesAt(provider)) : null,
        };
        using var form = new FormUrlEncodedContent(request.Parameters);
        using HttpResponseMessage response = await handler.Backchannel.PostAsync(new Uri(provider.TokenEndpoint), form);
        bool isJson = response.Content.Headers.ContentType?.MediaType == "application/json";
        return (response.StatusCode, isJson ? new(await response.Content.ReadAsStringAsync()) : new());
    }
}
