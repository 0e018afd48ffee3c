using System.Diagnostics;
using System.Net;
using Etcd.Server.Api.Calls;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Counts gRPC calls at a place that sees every end, whatever caused it. A call that completes synchronously only costs the counting; others
/// need one more await.
/// </summary>
internal static class CallMeter
{
    private const string ClientVersion = "client-api-version";

    /// <summary>Enables counting for a service's methods.</summary>
    public static void Counted(this GrpcServiceEndpointConventionBuilder service, GrpcMetrics metrics) => service.Add(endpoint =>
    {
        if (endpoint.Metadata.OfType<GrpcMethodMetadata>().FirstOrDefault() is { } mapped)
            endpoint.Metadata.Add(metrics.Of(mapped.Method));
    });

    /// <summary>Serves a call, and counts it.</summary>
    public static Task InvokeAsync(Func<HttpContext, CallRoute, Task> next, HttpContext http, CallRoute route, ApiContext api)
    {
        if (route.Metrics is not { } method)
            return next(http, route);

        api.Metrics.Grpc.CountClient(method.IsUnary, http.Request.Headers[ClientVersion]);
        method.Started.Add();
        method.Open.Enter();
        long began = Stopwatch.GetTimestamp();
        Task call = next(http, route);
        if (!call.IsCompletedSuccessfully)
            return AwaitAsync(call, http, method, api, began);

        End(http, method, api, began);
        return api.Answers.WhenTakenAsync(http, api.Stopping);
    }

    private static async Task AwaitAsync(Task call, HttpContext http, MethodMetrics method, ApiContext api, long began)
    {
        try
        {
            await call;
        }
        finally
        {
            End(http, method, api, began);
        }

        await api.Answers.WhenTakenAsync(http, api.Stopping);
    }

    private static void End(HttpContext http, MethodMetrics method, ApiContext api, long began)
    {
        method.Open.Leave();
        StatusCode status = StatusOf(http, api);
        method.CountHandled(status);
        TimeSpan took = Stopwatch.GetElapsedTime(began);
        method.Durations?.Observe(took);
        if (api.Metrics.Grpc.CallDurations is { Enabled: true } durations)
            durations.Record(took.TotalSeconds, method.Tags(status));

        if (took > api.Metrics.Grpc.SlowCall && method.IsUnary)
        {
            string remote = http.Connection.RemoteIpAddress is { } address ? new IPEndPoint(address, http.Connection.RemotePort).ToString() : "";
            api.Metrics.Grpc.Slow?.Invoke($"/{method.Service}/{method.Method}", remote, took);
        }
    }

    private static StatusCode StatusOf(HttpContext http, ApiContext api)
    {
        if (CallAnswer.Ending(http) is not { } ending)
        {
            // The client was gone.
            return StatusCode.Cancelled;
        }

        StatusCode code = Parse(ending.GrpcStatus);
        if (code is not (StatusCode.ResourceExhausted or StatusCode.Unknown))
            return code;

        RefusedMessage.Explain(http, ending, api.Options.MessageBytesMax);
        return Parse(ending.GrpcStatus);
    }

    private static StatusCode Parse(string? status) => int.TryParse(status, out int code) ? (StatusCode)code : StatusCode.Unknown;
}
