using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>Kestrel follows its endpoints, and keeps its limits.</summary>
internal static class KestrelCases
{
    private const string BodySize = "Kestrel:Limits:MaxRequestBodySize";

    public static LibraryCase[] All =>
    [
        new("Kestrel: endpoints")
        {
            Settings = ["Kestrel:Endpoints:Public:Url=http://127.0.0.1:0"],
            Map = static app => app.MapGet("/", static () => "shop"),
            Observe = static async visit =>
            {
                await visit.GetAsync("/");
                foreach (string address in visit.Addresses.Skip(1))
                    await visit.CallAsync("/", address: address);
            },
            Changes =
            [
                Followed("Kestrel:Endpoints:Admin:Url=http://127.0.0.1:0"),
                Refused("Kestrel:Endpoints:Admin:Url=tcp://127.0.0.1:0").PassesCheck(BlindSpot.ReadByChangeListener),
                Misspelt("Kestrel:Endpoints:Admin:Uri=http://127.0.0.1:0").PassesCheck(BlindSpot.ReadByChangeListener),
            ],
        },
        new("Kestrel: a limit beside an endpoint")
        {
            Settings = [$"{BodySize}=1000"],
            Configure = static b => b.Services.Configure<KestrelServerOptions>(b.Configuration.GetSection("Kestrel")),
            Map = static app =>
            {
                app.MapGet("/limit", static (HttpRequest request) => request.HttpContext.Features.Get<IHttpMaxRequestBodySizeFeature>()!.MaxRequestBodySize);
                app.MapGet("/info", static (IConfiguration configuration) => configuration[BodySize]);
            },
            Observe = static visit => visit.GetAsync("/limit", "/info"),
            Changes = [Good($"{BodySize}=2000"), Refused($"{BodySize}=-1"), Misspelt("Kestrel:Limits:MaxRequestBodySise=2000")],
        },
    ];
}
