using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Etcd.Server;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Hosting.Flags;
using Etcd.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Etcd.TestKit;

/// <summary>An OpenID Connect issuer on loopback. It signs without the library that the server verifies with.</summary>
internal sealed class FakeIssuer : IAsyncDisposable
{
    private readonly WebApplication _server;
    private readonly TimeProvider _clock;
    private readonly TempFolder _folder = new();

    private FakeIssuer(WebApplication server, string url, TimeProvider clock) => (_server, Url, _clock) = (server, url, clock);

    public string Url { get; }

    /// <summary>The published keys. The last one signs.</summary>
    public AsymmetricAlgorithm[] Keys { get; set; } = [NewKey()];

    public string KeySet => JsonSerializer.Serialize(new { keys = Keys.Select(Describe) });

    /// <summary>Responds instead of the issuer; null for no fault.</summary>
    public RequestDelegate? Fault { get; set; }

    /// <summary>The path and the authorization of each request.</summary>
    public ConcurrentQueue<string> Requests { get; } = new();

    /// <summary>The file for --auth-issuers.</summary>
    public string ListFile => _folder.File("issuers.json");

    public static ECDsa NewKey() => ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public static Task Down(HttpContext http) => Task.FromResult(http.Response.StatusCode = 503);

    public static Task Silent(HttpContext http) => new TaskCompletionSource().Task.WaitAsync(http.RequestAborted);

    public static async Task<FakeIssuer> StartAsync(TimeProvider? clock = null, X509Certificate2? certificate = null)
    {
        string url = $"{(certificate is null ? "http" : "https")}://127.0.0.1:{FreePorts.Take()}";
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(url).UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.ConfigureHttpsDefaults(https => https.ServerCertificate = certificate));
        var issuer = new FakeIssuer(builder.Build(), url, clock ?? TimeProvider.System);
        issuer._server.Run(issuer.RespondAsync);
        issuer.Map("alice", "bob", "root");
        await issuer._server.StartAsync(TestContext.Current.CancellationToken);
        return issuer;
    }

    /// <summary>Lists this issuer, with a rule for the <see cref="Token"/> of each user.</summary>
    public void Map(params string[] users) => List(new { issuer = Url, audience = "etcd", nameClaim = "email", rules = RulesFor(users) });

    public static object RulesFor(params string[] users) => users.Select(static user => new { claims = new { sub = "id:" + user }, user });

    public void List(params object[] issuers) => File.WriteAllText(ListFile, JsonSerializer.Serialize(new { issuers }));

    public ServerOptions Configure(ServerOptions options) => options with { AuthIssuers = ListFile, InitialIssuers = IssuerList.Read(ListFile) };

    /// <summary>Waits until a member has the keys: a call waits for them only briefly.</summary>
    public Task UntilKnownAsync(ServerMember member) => Waiting.UntilAsync(
        async () => (await Record.ExceptionAsync(() => member.Api.Auth.Issuers!.VerifyAsync(Token("root"), CancellationToken.None))) is null);

    public string Token(string user, int seconds = 3600, Action<JsonObject>? change = null, string? algorithm = null, AsymmetricAlgorithm? key = null)
    {
        key ??= Keys[^1];
        long now = _clock.GetUtcNow().ToUnixTimeSeconds();
        var header = new JsonObject { ["alg"] = algorithm ?? (key is RSA ? "RS256" : "ES256"), ["kid"] = IdOf(key) };
        var claims = new JsonObject
        {
            ["iss"] = Url,
            ["aud"] = new JsonArray("other", "etcd"),
            ["sub"] = "id:" + user,
            ["email"] = user + "@example.test",
            ["iat"] = now,
            ["exp"] = now + seconds,
        };
        change?.Invoke(claims);
        string text = $"{Encode(JsonSerializer.SerializeToUtf8Bytes(header))}.{Encode(JsonSerializer.SerializeToUtf8Bytes(claims))}";
        byte[] signed = Encoding.ASCII.GetBytes(text);
        return text + "." + Encode((algorithm, key) switch
        {
            ("none", _) => [],
            ("HS256", _) => HMACSHA256.HashData(key.ExportSubjectPublicKeyInfo(), signed),
            (_, RSA rsa) => rsa.SignData(signed, HashAlgorithmName.SHA256, algorithm == "PS256" ? RSASignaturePadding.Pss : RSASignaturePadding.Pkcs1),
            _ => ((ECDsa)key).SignData(signed, HashAlgorithmName.SHA256),
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    private static string Encode(byte[]? bytes) => Base64Url.EncodeToString(bytes);

    private static string IdOf(AsymmetricAlgorithm key) => Encode(SHA256.HashData(key.ExportSubjectPublicKeyInfo()));

    private static object Describe(AsymmetricAlgorithm key)
    {
        if (key is RSA rsa)
            return new { kty = "RSA", use = "sig", kid = IdOf(key), n = Encode(rsa.ExportParameters(false).Modulus), e = "AQAB" };

        ECPoint point = ((ECDsa)key).ExportParameters(false).Q;
        return new { kty = "EC", crv = "P-256", kid = IdOf(key), x = Encode(point.X), y = Encode(point.Y) };
    }

    private Task RespondAsync(HttpContext http)
    {
        Requests.Enqueue($"{http.Request.Path} {http.Request.Headers.Authorization}".TrimEnd());
        return Fault?.Invoke(http) ?? http.Request.Path.Value switch
        {
            "/keys" => http.Response.WriteAsync(KeySet),
            "/.well-known/openid-configuration" => http.Response.WriteAsJsonAsync(new { issuer = Url, jwks_uri = Url + "/keys" }),
            _ => Down(http),
        };
    }
}
