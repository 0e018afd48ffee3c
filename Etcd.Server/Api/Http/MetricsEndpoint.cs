using Etcd.Server.Api.Metrics;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Http;

/// <summary>GET /metrics: the member's metrics for Prometheus.</summary>
internal static class MetricsEndpoint
{
    /// <summary>Accepts any HTTP method, as etcd does.</summary>
    public static Task Handle(HttpContext http, ApiContext api) =>
        HttpResponses.TextAsync(http, new MetricsPage(api).Write(), PrometheusWriter.ContentType);
}
