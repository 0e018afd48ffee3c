using System.Collections.Frozen;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Metrics;
using Grpc.AspNetCore.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Etcd.Server.Api.Calls;

/// <summary>The endpoint, metrics and admission policy of a gRPC method, looked up once for all its calls.</summary>
/// <param name="Endpoint">The endpoint.</param>
/// <param name="Metrics">Counts the calls.</param>
/// <param name="Policy">Decides what each call reserves.</param>
internal sealed record CallRoute(Endpoint Endpoint, MethodMetrics Metrics, MethodPolicy Policy)
{
    /// <summary>The routes of all mapped gRPC methods, by path.</summary>
    public static FrozenDictionary<string, CallRoute> AllOf(EndpointDataSource endpoints, ApiContext api) => endpoints.Endpoints
        .Select(endpoint => (endpoint, Method: endpoint.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method))
        .Where(mapped => mapped.Method is not null)
        .ToFrozenDictionary(
            mapped => mapped.Method!.FullName,
            mapped => new CallRoute(
                mapped.endpoint,
                mapped.endpoint.Metadata.GetMetadata<MethodMetrics>() ?? api.Metrics.Grpc.Of(mapped.Method!),
                MethodPolicy.Of(mapped.Method!, api.Admission, api.Metadata)),
            StringComparer.Ordinal);
}
