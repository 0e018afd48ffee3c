using Etcd.Server.Api.Calls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>The traffic allowed on a connection if gRPC and HTTP use separate ports (--listen-client-http-urls). A connection feature.</summary>
/// <param name="IsGrpc">True for gRPC only; false for everything else.</param>
internal sealed record PortTrafficFilter(bool IsGrpc)
{
    /// <summary>Rejects requests on the wrong port.</summary>
    public static void Separate(IApplicationBuilder app) => app.Use(static next => http =>
    {
        if (http.Feature<PortTrafficFilter>() is not { } port || port.IsGrpc == CallStatus.IsCall(http.Request))
            return next(http);

        // Like Go's servers for unknown requests.
        http.Response.StatusCode = port.IsGrpc ? StatusCodes.Status415UnsupportedMediaType : StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    });
}
