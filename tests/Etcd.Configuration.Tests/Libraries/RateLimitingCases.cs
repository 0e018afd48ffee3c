using System.Net;
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.RateLimiting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>Each visit is a new user, who calls twice.</summary>
internal static class RateLimitingCases
{
    private static string[] Settings => ["RateLimit:PermitLimit=1", "RateLimit:Window=01:00:00"];

    public static LibraryCase[] All =>
    [
        new("Rate limiting: a policy that reads a monitor")
        {
            Settings = Settings,
            Configure = static b => b.Services.Configure<FixedWindowRateLimiterOptions>(b.Configuration.GetSection("RateLimit")).AddRateLimiter(
                static o => LimitUsers(o, static http => http.RequestServices.GetRequiredService<IOptionsMonitor<FixedWindowRateLimiterOptions>>().CurrentValue)),
            Map = MapOrders,
            Observe = OrderAsync,
            Changes =
            [
                Live("RateLimit:PermitLimit=2"),
                Refused("RateLimit:Window=1h"),
                Refused("RateLimit:PermitLimit=0").PassesCheck(BlindSpot.RefusedWhenUsed),
                Misspelt("RateLimit:PermitLimt=2"),
            ],
        },
        new("Rate limiting: limits bound once beside an endpoint")
        {
            Settings = Settings,
            Configure = static b => b.Services.AddRateLimiter(o =>
            {
                FixedWindowRateLimiterOptions limits = b.Configuration.GetSection("RateLimit").Get<FixedWindowRateLimiterOptions>()!;
                LimitUsers(o, _ => limits);
            }),
            Map = static app =>
            {
                MapOrders(app);
                app.MapGet("/info", static (IConfiguration configuration) => configuration["RateLimit:PermitLimit"]);
            },
            Observe = static async visit =>
            {
                await OrderAsync(visit);
                await visit.GetAsync("/info");
            },
            Changes =
            [
                Good("RateLimit:PermitLimit=2"),
                Refused("RateLimit:PermitLimit=0").PassesCheck(BlindSpot.RefusedWhenUsed),
                Refused("RateLimit:Window=1h"),
                Misspelt("RateLimit:PermitLimt=2"),
            ],
        },
    ];

    private static void LimitUsers(RateLimiterOptions options, Func<HttpContext, FixedWindowRateLimiterOptions> limits)
    {
        options.RejectionStatusCode = StatusCodes.Status429TooManyRequests;
        options.AddPolicy("users", http => RateLimitPartition.GetFixedWindowLimiter(http.Request.Query["user"].ToString(), _ => limits(http)));
    }

    private static void MapOrders(WebApplication app)
    {
        app.UseRateLimiter();
        app.MapGet("/orders", static () => "orders").RequireRateLimiting("users");
    }

    private static async Task OrderAsync(Visit visit)
    {
        string path = $"/orders?user={Guid.NewGuid()}";
        await visit.CallAsync(path);
        await visit.CallAsync(path, alsoExpected: HttpStatusCode.TooManyRequests);
    }
}
