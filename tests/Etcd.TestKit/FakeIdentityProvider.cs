using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text.Json;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using Xunit;

namespace Etcd.TestKit;

/// <summary>An OpenID Connect provider on loopback that signs everybody in as one person. Codes and refresh tokens work once.</summary>
internal sealed class FakeIdentityProvider : IAsyncDisposable
{
    public const string Person = "ann@example.com";
    public const string ClientSecret = "m5ecret0fthec1ient0fthepr0vider";

    private readonly RsaSecurityKey _key = new(RSA.Create(2048)) { KeyId = "1" };
    private readonly ConcurrentDictionary<string, SignIn> _grants = new();
    private readonly WebApplication _server;

    private FakeIdentityProvider()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(Url);
        _server = builder.Build();
        _server.Run(async http => await (await RespondAsync(http.Request)).ExecuteAsync(http));
    }

    public enum Faults { None, Down, Denied, WrongSecret, WrongNonce, Opaque, OtherGroup, Truncated, Revoked, NoRefreshToken }

    /// <summary>The providers whose documented behavior the mock can imitate. None of them was run.</summary>
    public enum Dialects { Standard, EntraId, Keycloak, Okta, Google, Dex }

    public Dialects Dialect { get; set; }

    /// <summary>The path of its issuer. That of Okta's org server is empty, and that of a custom one is /oauth2/ID.</summary>
    public string IssuerPath { get; set; } = "";

    /// <summary>How many refresh tokens it has redeemed.</summary>
    public int Refreshes { get; private set; }

    public string Url { get; } = $"http://127.0.0.1:{FreePorts.Take()}";

    /// <summary>The person's groups.</summary>
    public string[] Groups { get; set; } = ["editors"];

    public Faults Fault { get; set; }

    public TimeSpan TokenLife { get; set; } = TimeSpan.FromHours(1);

    /// <summary>The expiry of the latest access token.</summary>
    public DateTime Expiry { get; private set; }

    /// <summary>All tokens so far.</summary>
    public ConcurrentQueue<string> Issued { get; } = new();

    /// <summary>The key browser's variables for this provider.</summary>
    public Dictionary<string, string> BrowserVariables => new()
    {
        ["ETCD_BROWSER_OIDC_ISSUER"] = Url + IssuerPath,
        ["ETCD_BROWSER_OIDC_CLIENT_ID"] = "browser",
        ["ETCD_BROWSER_OIDC_CLIENT_SECRET"] = ClientSecret,
        ["ETCD_BROWSER_OIDC_PARAMETER"] = "resource=urn:etcd",
        ["ETCD_BROWSER_OIDC_CACERT"] = "",
    };

    /// <summary>Server flags that let the person edit the settings in config/, with an access token or an ID token.</summary>
    public string[] ServerFlags =>
    [
        "--initial-root-password=secret", "--bcrypt-cost=4", "--managed-users=editors:readwrite:config", "--managed-token-users=editors",
        $$"""--auth-issuers={"issuers":[{{Entry("urn:etcd")}},{{Entry("browser")}}]}""",
    ];

    private bool IsOktaCustomServer => Dialect == Dialects.Okta && IssuerPath.StartsWith("/oauth2/", StringComparison.Ordinal);

    public static async Task<FakeIdentityProvider> StartAsync()
    {
        var provider = new FakeIdentityProvider();
        await provider._server.StartAsync(TestContext.Current.CancellationToken);
        return provider;
    }

    /// <summary>Issues a code or a refresh token.</summary>
    public string NewGrant(string nonce) => NewGrant(new SignIn(nonce, ["openid", "profile", "email", "offline_access"], IsOffline: true));

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _key.Rsa.Dispose();
    }

    private string Entry(string audience) =>
        $$"""{"issuer":"{{Url}}","audience":"{{audience}}","rules":[{"claims":{"groups":"editors"},"user":"editors"}]}""";

    private string NewGrant(SignIn signIn)
    {
        string grant = RandomNumberGenerator.GetHexString(32);
        _grants[grant] = Fault == Faults.WrongNonce ? signIn with { Nonce = "wrong" } : signIn;
        return grant;
    }

    private async Task<IResult> RespondAsync(HttpRequest request) => request.Path.Value switch
    {
        _ when Fault == Faults.Down => Results.StatusCode(StatusCodes.Status503ServiceUnavailable),
        var path when path == $"{IssuerPath}/.well-known/openid-configuration" => Results.Json(new
        {
            issuer = Url + IssuerPath,
            jwks_uri = $"{Url}/keys",
            authorization_endpoint = $"{Url}/login",
            token_endpoint = $"{Url}/token",
            scopes_supported = (string[])["openid", "profile", "email", .. Dialect == Dialects.Google ? [] : (string[])["offline_access"]],
        }),
        "/v1/.well-known/openid-configuration" => Results.Json(new { issuer = Url + "/v1/", jwks_uri = $"{Url}/keys" }),
        "/keys" => Results.Json(new
        {
            keys = new[] { new { kty = "RSA", kid = _key.KeyId, e = "AQAB", n = Base64UrlEncoder.Encode(_key.Rsa.ExportParameters(false).Modulus) } },
        }),
        "/login" => Results.Redirect($"{request.Query["redirect_uri"]}?state={request.Query["state"]}&{Authorize(request.Query)}"),
        "/token" => Redeem(await request.ReadFormAsync()),
        _ => Results.NotFound(),
    };

    private string Authorize(IQueryCollection query)
    {
        string[] scopes = $"{query["scope"]}".Split(' ');
        bool isOffline = Dialect == Dialects.Google ? query["access_type"] == "offline" : Dialect == Dialects.Keycloak || scopes.Contains("offline_access");
        return Fault == Faults.Denied ? "error=access_denied&error_description=Unknown%20%3Cb%3Eaudience"
            : Dialect == Dialects.Google && scopes.Contains("offline_access") ? "error=invalid_scope&error_description=No%20offline_access"
            : IsOktaCustomServer && scopes.Contains("groups") ? "error=invalid_scope&error_description=The%20scope%20is%20not%20configured"
            : $"code={NewGrant(new SignIn(query["nonce"]!, scopes, isOffline))}";
    }

    private IResult Redeem(IFormCollection form)
    {
        if (form["client_secret"] != ClientSecret || Fault == Faults.WrongSecret)
            return Results.BadRequest(new { error = "invalid_client" });

        string grant = $"{form["code"]}{form["refresh_token"]}";
        if (!_grants.TryGetValue(grant, out SignIn? signIn) || Fault == Faults.Revoked)
            return Results.BadRequest(new { error = "invalid_grant", error_description = $"The grant {grant} is revoked" });

        bool isRefresh = form.ContainsKey("refresh_token");
        if (isRefresh && Dialect == Dialects.EntraId && !form.ContainsKey("scope"))
            return Results.BadRequest(new { error = "invalid_request", error_description = "AADSTS90009" });

        // As a provider does that has not granted all that was requested.
        if (Dialect == Dialects.Standard && form.ContainsKey("scope"))
            return Results.BadRequest(new { error = "invalid_scope" });

        _grants.TryRemove(grant, out _);
        string[] scopes = form.ContainsKey("scope") ? $"{form["scope"]}".Split(' ') : signIn.Scopes;

        Expiry = DateTime.UtcNow + TokenLife;
        Refreshes += isRefresh ? 1 : 0;
        string? api = Array.Find(scopes, static scope => scope.StartsWith("api://", StringComparison.Ordinal));
        string access = Dialect switch
        {
            _ when Fault == Faults.Opaque => RandomNumberGenerator.GetHexString(32),
            Dialects.Standard => Sign(Url, form["resource"], signIn.Nonce, scopes),
            Dialects.EntraId when api is not null => Sign(Url + "/v1/", api[..api.LastIndexOf('/')], signIn.Nonce, scopes),
            Dialects.Keycloak => Sign(Url, "etcd", signIn.Nonce, scopes),
            _ => RandomNumberGenerator.GetHexString(32),
        };
        (string id, string refresh) = (Sign(Url + IssuerPath, "browser", signIn.Nonce, scopes), NewGrant(signIn));
        Array.ForEach([access, id, refresh], Issued.Enqueue);
        string json = JsonSerializer.Serialize(new Dictionary<string, string?>
        {
            ["access_token"] = access,
            ["id_token"] = scopes.Contains("openid") ? id : null,
            ["refresh_token"] = Fault == Faults.NoRefreshToken || !signIn.IsOffline ? null : refresh,
        }.Where(static field => field.Value is not null).ToDictionary());
        return Results.Text(Fault == Faults.Truncated ? json[..^2] : json, "application/json");
    }

    private string Sign(string issuer, string? audience, string nonce, string[] scopes)
    {
        string[] groups = Fault == Faults.OtherGroup ? ["guests"] : Groups;
        (string name, object value) = Dialect switch
        {
            Dialects.EntraId => ("roles", groups),
            Dialects.Keycloak => ("realm_access", new Dictionary<string, object> { ["roles"] = groups }),
            Dialects.Google => ("hd", "example.com"),

            // The org server leaves groups out of an ID token that comes with an access token, as in the code flow.
            Dialects.Okta => ("groups", IsOktaCustomServer ? groups : []),
            _ => ("groups", (object)(Dialect == Dialects.Standard || scopes.Contains("groups") ? groups : [])),
        };
        return new JsonWebTokenHandler().CreateToken(new SecurityTokenDescriptor
        {
            Issuer = issuer,
            Audience = audience,
            Expires = Expiry,
            SigningCredentials = new(_key, SecurityAlgorithms.RsaSha256),
            Claims = new Dictionary<string, object> { ["sub"] = "1001", ["email"] = Person, ["nonce"] = nonce, [name] = value },
        });
    }

    private sealed record SignIn(string Nonce, string[] Scopes, bool IsOffline);
}
