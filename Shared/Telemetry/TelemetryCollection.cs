using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;

namespace Etcd.ServiceDefaults;

/// <summary>Selects the spans and metrics to collect, and exports them. Etcd.Server compiles this file too, and uses no other defaults.</summary>
internal static class TelemetryCollection
{
    // The sources of etcd's client, configuration provider and server, by name, since a service need not reference them.
    private static readonly string[] s_etcd = ["Etcd.Client", "Etcd.Configuration", "Etcd.Server"];

    /// <summary>Collects telemetry and exports the signals that have a receiver. Without receivers, collecting costs next to nothing.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="applicationName">The application's name, which is also the name of its own activity source and meter.</param>
    /// <param name="receivers">The receivers of the signals.</param>
    /// <param name="exportsSpans">False if the application exports its spans itself.</param>
    /// <param name="untraced">
    /// Paths that programs poll. Requests to them and below them are not traced, neither incoming nor outgoing, because they would bury what users
    /// do.
    /// </param>
    public static void AddTelemetryCollection(
        this IServiceCollection services, string applicationName, TelemetryReceivers receivers, bool exportsSpans, params PathString[] untraced)
    {
        OpenTelemetryBuilder telemetry = services.AddOpenTelemetry()
            .WithMetrics(metrics => metrics
                .AddAspNetCoreInstrumentation()
                .AddHttpClientInstrumentation()
                .AddRuntimeInstrumentation()
                .AddMeter(s_etcd)
                .AddMeter(applicationName))
            .WithTracing(tracing => tracing
                .AddAspNetCoreInstrumentation(http => http.Filter = context => IsTraced(context.Request.Path))
                .AddHttpClientInstrumentation(http => http.FilterHttpRequestMessage = request => IsTraced(request.RequestUri?.AbsolutePath))
                .AddSource(s_etcd)
                // Links spans of Etcd.Client to those of their HTTP requests; without it, the trace falls apart.
                .AddSource("Grpc.Net.Client")
                .AddSource(applicationName));
        if (receivers.Has(TelemetryReceivers.Metrics))
            telemetry.WithMetrics(metrics => metrics.AddOtlpExporter(exporter => receivers.Configure(TelemetryReceivers.Metrics, exporter)));

        if (exportsSpans && receivers.Has(TelemetryReceivers.Traces))
            telemetry.WithTracing(tracing => tracing.AddOtlpExporter(exporter => receivers.Configure(TelemetryReceivers.Traces, exporter)));

        bool IsTraced(PathString path) => !Array.Exists(untraced, prefix => path.StartsWithSegments(prefix));
    }
}
