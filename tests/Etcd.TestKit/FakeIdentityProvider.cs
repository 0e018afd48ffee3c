using System.Collections.Concurrent;
using System.Security.Cryptography;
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
    private readonly ConcurrentDictionary<string, string> _nonces = new();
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

    public string Url { get; } = $"http://127.0.0.1:{FreePorts.Take()}";

    public Faults Fault { get; set; }

    public TimeSpan TokenLife { get; set; } = TimeSpan.FromHours(1);

    /// <summary>The expiry of the latest access token.</summary>
    public DateTime Expiry { get; private set; }

    /// <summary>All tokens so far.</summary>
    public ConcurrentQueue<string> Issued { get; } = new();

    /// <summary>The key browser's variables for this provider.</summary>
    public Dictionary<string, string> BrowserVariables => new()
    {
        ["ETCD_BROWSER_OIDC_ISSUER"] = Url,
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

    public static async Task<FakeIdentityProvider> StartAsync()
    {
        var provider = new FakeIdentityProvider();
        await provider._server.StartAsync(TestContext.Current.CancellationToken);
        return provider;
    }

    /// <summary>Issues a code or a refresh token.</summary>
    public string NewGrant(string nonce)
    {
        string grant = RandomNumberGenerator.GetHexString(32);
        _nonces[grant] = Fault == Faults.WrongNonce ? "wrong" : nonce;
        return grant;
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _key.Rsa.Dispose();
    }

    private string Entry(string audience) =>
        $$"""{"issuer":"{{Url}}","audience":"{{audience}}","rules":[{"claims":{"groups":"editors"},"user":"editors"}]}""";

    private async Task<IResult> RespondAsync(HttpRequest request) => request.Path.Value switch
    {
        _ when Fault == Faults.Down => Results.StatusCode(StatusCodes.Status503ServiceUnavailable),
        "/.well-known/openid-configuration" =>
            Results.Json(new { issuer = Url, jwks_uri = $"{Url}/keys", authorization_endpoint = $"{Url}/login", token_endpoint = $"{Url}/token" }),
        "/keys" => Results.Json(new
        {
            keys = new[] { new { kty = "RSA", kid = _key.KeyId, e = "AQAB", n = Base64UrlEncoder.Encode(_key.Rsa.ExportParameters(false).Modulus) } },
        }),
        "/login" => Results.Redirect($"{request.Query["redirect_uri"]}?state={request.Query["state"]}&"
            + (Fault == Faults.Denied ? "error=access_denied" : $"code={NewGrant(request.Query["nonce"]!)}")),
        "/token" => Redeem(await request.ReadFormAsync()),
        _ => Results.NotFound(),
    };

    private IResult Redeem(IFormCollection form)
    {
        if (form["client_secret"] != ClientSecret || Fault == Faults.WrongSecret)
            return Results.BadRequest(new { error = "invalid_client" });

        if (!_nonces.TryRemove($"{form["code"]}{form["refresh_token"]}", out string? nonce) || Fault == Faults.Revoked)
            return Results.BadRequest(new { error = "invalid_grant" });

        Expiry = DateTime.UtcNow + TokenLife;
        string access = Fault == Faults.Opaque ? RandomNumberGenerator.GetHexString(32) : Sign(form["resource"], nonce);
        (string id, string refresh) = (Sign("browser", nonce), NewGrant(nonce));
        Array.ForEach([access, id, refresh], Issued.Enqueue);
        string json = $$"""{"access_token":"{{access}}","id_token":"{{id}}","refresh_token":"{{(Fault == Faults.NoRefreshToken ? "" : refresh)}}"}""";
        return Results.Text(Fault == Faults.Truncated ? json[..^2] : json, "application/json");
    }

    private string Sign(string? audience, string nonce) => new JsonWebTokenHandler().CreateToken(new SecurityTokenDescriptor
    {
        Issuer = Url,
        Audience = audience,
        Expires = Expiry,
        SigningCredentials = new(_key, SecurityAlgorithms.RsaSha256),
        Claims = new Dictionary<string, object>
        {
            ["sub"] = "1001",
            ["email"] = Person,
            ["nonce"] = nonce,
            ["groups"] = Fault == Faults.OtherGroup ? "guests" : "editors",
        },
    });
}
