using System.Net;
using System.Text;
using Microsoft.AspNetCore.Authentication.JwtBearer;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>The shop's own clients must always get in. A good change admits a partner's too.</summary>
internal static class JwtBearerCases
{
    private const string Scheme = "Authentication:Schemes:Bearer";
    private const string Parameters = "Jwt:TokenValidationParameters";

    private static readonly SymmetricSecurityKey s_key = new("A key of at least 32 bytes, for tests"u8.ToArray());

    public static LibraryCase[] All =>
    [
        new("JwtBearer: its own section beside an endpoint")
        {
            Settings =
            [
                $"{Scheme}:ValidIssuer=login", $"{Scheme}:ValidAudiences:0=shop", $"{Scheme}:ValidAudiences:1=nobody",
                $"{Scheme}:SigningKeys:0:Issuer=login", $"{Scheme}:SigningKeys:0:Value={Convert.ToBase64String(s_key.Key)}",
            ],
            Configure = static b => AddJwtBearer(b.Services),
            Map = static app =>
            {
                MapOrders(app);
                app.MapGet("/info", static (IConfiguration configuration) => configuration[$"{Scheme}:ValidAudiences:1"]);
            },
            Observe = static async visit =>
            {
                await OrderAsync(visit);
                await visit.GetAsync("/info");
            },
            Changes =
            [
                Good($"{Scheme}:ValidAudiences:1=partner"),
                // The options hold a lazy sequence of keys, which each request reads.
                Refused($"{Scheme}:SigningKeys:0:Value=not base64!").PassesCheck(BlindSpot.RefusedWhenUsed),
                Misspelt($"{Scheme}:ValidAudeinces:1=partner"),
                Misspelt($"{Scheme}:ValidAudiences:0=shpo").PassesCheck(BlindSpot.RefusedWhenUsed),
            ],
        },
        new("JwtBearer: a key that the login reads too")
        {
            Settings = ["Jwt:Key=The first key, of at least 32 bytes"],
            Configure = static b => AddJwtBearer(b.Services).AddAuthentication().AddJwtBearer("own", o => o.TokenValidationParameters = new()
            {
                ValidIssuer = "login",
                ValidAudience = "shop",
                IssuerSigningKey = KeyOf(b.Configuration["Jwt:Key"]!),
            }),
            Map = static app =>
            {
                app.MapGet("/orders", static () => "orders").RequireAuthorization(new AuthorizeAttribute { AuthenticationSchemes = "own" });
                app.MapGet("/login", static (IConfiguration configuration) => TokenFor("shop", KeyOf(configuration["Jwt:Key"]!)));
            },
            Observe = static async visit =>
            {
                await visit.CallAsync("/orders", await visit.CallAsync("/login", isSecret: true));
                await visit.CallAsync("/orders", TokenFor("shop", KeyOf("The second key, of at least 32 bytes")), HttpStatusCode.Unauthorized);
            },
            Changes = [Good("Jwt:Key=The second key, of at least 32 bytes"), Refused("Jwt:Key="), Misspelt("Jwt:Kye=The second key, of at least 32 bytes")],
        },
        new("JwtBearer: options bound to a section")
        {
            Settings = [$"{Parameters}:ValidIssuer=login", $"{Parameters}:ValidAudience=shop"],
            Configure = static b => AddJwtBearer(b.Services)
                .Configure<JwtBearerOptions>(JwtBearerDefaults.AuthenticationScheme, b.Configuration.GetSection("Jwt"))
                .Configure<JwtBearerOptions>(JwtBearerDefaults.AuthenticationScheme, static o => o.TokenValidationParameters.IssuerSigningKey = s_key),
            Map = MapOrders,
            Observe = OrderAsync,
            Changes =
            [
                Live($"{Parameters}:ValidateAudience=false"),
                Refused($"{Parameters}:ClockSkew=-00:01:00"),
                Misspelt($"{Parameters}:ValidateAudeince=false"),
            ],
        },
    ];

    private static IServiceCollection AddJwtBearer(IServiceCollection services)
    {
        // Otherwise it writes a key to the user's home directory.
        services.AddDataProtection().DisableAutomaticKeyGeneration();
        return services.AddAuthorization().AddAuthentication(JwtBearerDefaults.AuthenticationScheme).AddJwtBearer().Services;
    }

    private static void MapOrders(WebApplication app) => app.MapGet("/orders", static () => "orders").RequireAuthorization();

    private static async Task OrderAsync(Visit visit)
    {
        await visit.CallAsync("/orders", TokenFor("shop"));
        await visit.CallAsync("/orders", TokenFor("partner"), HttpStatusCode.Unauthorized);
    }

    private static SymmetricSecurityKey KeyOf(string text) => new(Encoding.UTF8.GetBytes(text));

    private static string TokenFor(string audience, SecurityKey? key = null) => new JsonWebTokenHandler().CreateToken(
        new SecurityTokenDescriptor { Issuer = "login", Audience = audience, SigningCredentials = new(key ?? s_key, SecurityAlgorithms.HmacSha256) });
}
