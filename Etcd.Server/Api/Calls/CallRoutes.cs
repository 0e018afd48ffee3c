using System.Collections.Frozen;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Finds the endpoint of a gRPC call by its path, before routing and the middleware for other requests, and answers calls of unknown methods.
/// The router would find two candidates for each such path, because the fallback for unknown paths matches too, and allocate objects per request
/// to choose one. Other requests go on to the router.
/// </summary>
/// <param name="endpoints">All mapped endpoints.</param>
/// <param name="api">The node.</param>
/// <param name="pipeline">Serves a call whose endpoint is set.</param>
internal sealed class CallRoutes(EndpointDataSource endpoints, ApiContext api, CallPipeline pipeline)
{
    // Built at the first request, when all endpoints are mapped. It must be built only once, because the routes count the open calls.
    private readonly Lazy<FrozenDictionary<string, CallRoute>> _calls = new(() => CallRoute.AllOf(endpoints, api));

    /// <summary>The routes by path.</summary>
    public FrozenDictionary<string, CallRoute> Calls => _calls.Value;

    /// <summary>Serves a gRPC call, or passes on any other request.</summary>
    public Task InvokeAsync(RequestDelegate next, HttpContext http)
    {
        if (!HttpMethods.IsPost(http.Request.Method) || !CallStatus.IsCall(http.Request))
            return next(http);

        string path = http.Request.Path.Value ?? "";
        if (!Calls.TryGetValue(path, out CallRoute? route))
            return CallStatus.EndAsync(http, UnknownCall.Refuse(path, IsService));

        http.SetEndpoint(route.Endpoint);
        return pipeline.ServeAsync(http, route);
    }

    private bool IsService(string name) => Calls.Keys.Any(path => path.AsSpan(1, path.LastIndexOf('/') - 1).SequenceEqual(name));
}

internal static class CallRoutesExtensions
{
    /// <summary>Adds routing, with gRPC calls served before it.</summary>
    public static void UseCallRouting(this IApplicationBuilder app)
    {
        CallRoutes routes = app.ApplicationServices.GetRequiredService<CallRoutes>();
        app.Use(next => http => routes.InvokeAsync(next, http));
        app.UseRouting();
    }
}
