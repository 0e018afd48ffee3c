using System.Diagnostics;
using System.Net;
using Etcd.Server.Api.Calls;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Api.Metrics;

/// <summary>Counts gRPC calls at a point in the pipeline that sees every call end, whatever the cause.</summary>
internal static class CallMeter
{
    private const string ClientVersion = "client-api-version";

    /// <returns>The start of the call.</returns>
    public static long Begin(HttpContext http, MethodMetrics method, ApiContext api)
    {
        api.Metrics.Grpc.CountClient(method.IsUnary, http.Request.Headers[ClientVersion]);
        method.Started.Add();
        return Stopwatch.GetTimestamp();
    }

    public static void End(HttpContext http, MethodMetrics method, ApiContext api, long began)
    {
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
        if (CallStatus.Ending(http) is not { } ending)
        {
            // The client was gone.
            return StatusCode.Cancelled;
        }

        StatusCode code = Parse(ending.GrpcStatus);
        if (code is not (StatusCode.ResourceExhausted or StatusCode.Unknown))
            return code;

        RefusedMessage.Explain(http, ending, api.Options.MessageBytesMax);
        CallStatus.ExplainNoSpace(ending);
        return Parse(ending.GrpcStatus);
    }

    private static StatusCode Parse(string? status) => int.TryParse(status, out int code) ? (StatusCode)code : StatusCode.Unknown;
}
