using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>A running YARP logs an invalid route and keeps its old ones. A starting one throws.</summary>
internal static class YarpCases
{
    private const string Route = "ReverseProxy:Routes:api";

    public static LibraryCase[] All =>
    [
        Proxy,
        Proxy with
        {
            Name = "YARP: a route beside an endpoint",
            Map = static app =>
            {
                app.MapReverseProxy();
                app.MapGet("/info", static (IConfiguration configuration) => configuration[$"{Route}:Match:Path"]);
            },
            Observe = static visit => visit.GetAsync("/api/orders", "/info"),
            Changes =
            [
                Followed($"{Route}:Match:Path=/api/{{resource}}"),
                Refused($"{Route}:Match:Path=/api/{{**rest").PassesCheck(BlindSpot.ReadByChangeListener),
                Misspelt($"{Route}:Match:Pth=/api/{{resource}}"),
            ],
        },
    ];

    private static LibraryCase Proxy => new("YARP: a route")
    {
        Settings =
        [
            $"{Route}:ClusterId=orders", $"{Route}:Match:Path=/api/{{**rest}}", $"{Route}:Transforms:0:PathPrefix=/v1",
            "ReverseProxy:Clusters:orders:Destinations:one:Address={backend}",
        ],
        Configure = static b => b.Services.AddReverseProxy().LoadFromConfig(b.Configuration.GetSection("ReverseProxy")),
        Map = static app => app.MapReverseProxy(),
        Observe = static visit => visit.GetAsync("/api/orders"),
        Changes =
        [
            Followed($"{Route}:Transforms:0:PathPrefix=/v2"),
            Followed($"{Route}:Transforms:1:PathPrefix=/shop"),
            Followed($"{Route}:Transforms:0:PathPrefix"),
            Refused($"{Route}:Order=first").PassesCheck(BlindSpot.ReadByChangeListener),
            Refused($"{Route}:AuthorizationPolicy=nobody").PassesCheck(BlindSpot.ReadByChangeListener),
            Misspelt($"{Route}:Transforms:1:PathPrefx=/v2").PassesCheck(BlindSpot.ReadByChangeListener),
            Misspelt($"{Route}:ClusterId=ordres").PassesCheck(BlindSpot.ReadByChangeListener),
        ],
    };
}
