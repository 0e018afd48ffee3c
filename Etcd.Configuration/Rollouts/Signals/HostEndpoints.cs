using System.Reflection;

namespace Etcd.Configuration.Rollouts;

/// <summary>
/// Finds out what a started host serves. This package does not depend on ASP.NET Core, so it reads its public members by reflection. The
/// trimmer keeps them, because their names are constants. Thread-safe.
/// </summary>
internal sealed class HostEndpoints(IServiceProvider services)
{
    private const string Http = ", Microsoft.AspNetCore.Http.Abstractions";
    private const string Routing = ", Microsoft.AspNetCore.Routing";

    private static readonly Type? Server =
        Type.GetType("Microsoft.AspNetCore.Hosting.Server.IServer, Microsoft.AspNetCore.Hosting.Server.Abstractions");

    private static readonly PropertyInfo? All = Type.GetType("Microsoft.AspNetCore.Routing.EndpointDataSource" + Routing)?.GetProperty("Endpoints");
    private static readonly PropertyInfo? Metadata = Type.GetType("Microsoft.AspNetCore.Http.Endpoint" + Http)?.GetProperty("Metadata");
    private static readonly PropertyInfo? Handler = Type.GetType("Microsoft.AspNetCore.Http.Endpoint" + Http)?.GetProperty("RequestDelegate");

    // The source of the route in the request metrics.
    private static readonly PropertyInfo? Template =
        Type.GetType("Microsoft.AspNetCore.Http.Metadata.IRouteDiagnosticsMetadata" + Http)?.GetProperty("Route");

    private static readonly PropertyInfo? Methods =
        Type.GetType("Microsoft.AspNetCore.Routing.IHttpMethodMetadata" + Routing)?.GetProperty("HttpMethods");

    private static readonly PropertyInfo? NeverMatches =
        Type.GetType("Microsoft.AspNetCore.Routing.ISuppressMatchingMetadata" + Routing)?.GetProperty("SuppressMatching");

    private volatile Listing _last = new(null, ServesCalls: true, []);

    public Listing Read()
    {
        if (Server is null || services.GetService(Server) is null)
            return new(null, ServesCalls: false, []);
        try
        {
            // The list is replaced when the endpoints change, as YARP's do.
            object? endpoints = All is not null && services.GetService(All.DeclaringType!) is { } source ? All.GetValue(source) : null;
            return endpoints == _last.Source ? _last : _last = Describe((IReadOnlyList<object>)endpoints!);
        }
        catch (Exception)
        {
            // Building the endpoints runs the application's conventions.
            return new(null, ServesCalls: true, Routes: null);
        }
    }

    // A server without any endpoint serves its calls by middleware.
    private static Listing Describe(IReadOnlyList<object> endpoints)
    {
        object[] served = [.. endpoints.Where(static endpoint => !IsProbeOrPlaceholder(endpoint))];
        return new(endpoints, ServesCalls: endpoints.Count == 0 || served.Length > 0, [.. served.SelectMany(RoutesOf).Distinct()]);
    }

    // gRPC adds endpoints for unknown services and methods, and MVC adds some that only generate links.
    private static bool IsProbeOrPlaceholder(object endpoint) =>
        Find(endpoint, NeverMatches) is true
        || (Handler?.GetValue(endpoint) as Delegate)?.Target?.GetType().FullName
            == "Microsoft.AspNetCore.Diagnostics.HealthChecks.HealthCheckMiddleware"
        || (Find(endpoint, Template) is string route
            && (HealthProbeDetector.IsProbeRoute(route) || route.Contains("{unimplementedMethod", StringComparison.Ordinal)));

    // Static files have several endpoints each, which would crowd out the others.
    private static IEnumerable<RouteKey> RoutesOf(object endpoint)
    {
        bool isFile = MetadataOf(endpoint).Any(static item => item.GetType().FullName == "Microsoft.AspNetCore.StaticAssets.StaticAssetDescriptor");
        if (isFile || Find(endpoint, Template) is not string route)
            return [];
        IReadOnlyList<string> methods = Find(endpoint, Methods) as IReadOnlyList<string> ?? [];
        return methods.DefaultIfEmpty(RouteKey.AnyMethod).Select(method => new RouteKey(method.ToUpperInvariant(), route is "" ? "/" : route));
    }

    private static IEnumerable<object> MetadataOf(object endpoint) => Metadata?.GetValue(endpoint) as IEnumerable<object> ?? [];

    // Later metadata overrides earlier metadata.
    private static object? Find(object endpoint, PropertyInfo? property) =>
        property is not null && MetadataOf(endpoint).LastOrDefault(property.DeclaringType!.IsInstanceOfType) is { } item
            ? property.GetValue(item)
            : null;

    /// <param name="Source">ASP.NET Core's list of endpoints.</param>
    /// <param name="ServesCalls">See <see cref="Formats.RolloutReport.ServesCalls"/>.</param>
    /// <param name="Routes">The routes other than probes; null if they cannot be listed.</param>
    internal sealed record Listing(object? Source, bool ServesCalls, RouteKey[]? Routes);
}
