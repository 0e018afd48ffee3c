using System.Collections;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.ServiceDefaults;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;
using OpenTelemetry.Resources;
using OpenTelemetry.Trace;

namespace Etcd.Server.Hosting;

/// <summary>
/// Exports spans, metrics and logs by OTLP if OpenTelemetry's environment variables name a receiver, as the AppHost sets them, or if etcd's flags
/// name one for spans. Otherwise OpenTelemetry is not even loaded.
/// </summary>
internal static class ServerTelemetry
{
    private const string Prefix = "OTEL_";
    private const double Million = 1_000_000;

    // Probes, and requests between members.
    private static readonly PathString[] s_untraced =
        ["/health", "/livez", "/readyz", "/metrics", "/version", "/grpc.health.v1.Health", PeerPaths.Pipeline, PeerPaths.Members, PeerPaths.Leases];

    private static readonly string[] s_certificateVariables = ["OTEL_EXPORTER_OTLP_CERTIFICATE", "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE"];

    private static readonly TelemetryReceivers Receivers = new(Environment.GetEnvironmentVariable) { Adjust = ResolveOffPool };

    /// <summary>Exports the server's spans and metrics. The tracing flags take precedence over the environment.</summary>
    public static void AddServerTelemetry(this WebApplicationBuilder builder, TracingOptions tracing)
    {
        if (!Receivers.HasAny && !tracing.IsEnabled)
            return;

        // The server's web host does not read environment variables, but the exporter looks for its settings in the configuration.
        builder.Configuration.AddInMemoryCollection(Environment.GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .Where(variable => ((string)variable.Key).StartsWith(Prefix, StringComparison.Ordinal))
            .Select(variable => KeyValuePair.Create((string)variable.Key, (string?)variable.Value)));
        builder.Services.AddTelemetryCollection("Etcd.Server", Receivers, !tracing.IsEnabled, s_untraced);
        if (tracing.IsEnabled)
        {
            builder.Services.AddOpenTelemetry().WithTracing(spans => Follow(spans, tracing));
        }
        else if (!Receivers.Has(TelemetryReceivers.Traces))
        {
            // Spans that are never exported would still cost time on every call.
            builder.Services.AddOpenTelemetry().WithTracing(static spans => spans.SetSampler(new AlwaysOffSampler()));
        }
    }

    /// <summary>Exports the server's log lines too.</summary>
    public static ILoggingBuilder AddServerTelemetry(this ILoggingBuilder logging) => !Receivers.Has(TelemetryReceivers.Logs) ? logging : logging.AddOpenTelemetry(telemetry =>
    {
        telemetry.IncludeFormattedMessage = true;
        telemetry.AddOtlpExporter(exporter => Receivers.Configure(TelemetryReceivers.Logs, exporter));
    });

    // Only the exporter's own client knows the variables for certificates.
    private static void ResolveOffPool(OtlpExporterOptions exporter)
    {
        if (Array.TrueForAll(s_certificateVariables, static name => string.IsNullOrEmpty(Environment.GetEnvironmentVariable(name))))
        {
            exporter.HttpClientFactory = () => new HttpClient(new SocketsHttpHandler { ConnectCallback = TcpDialer.OpenAsync })
            {
                Timeout = TimeSpan.FromMilliseconds(exporter.TimeoutMilliseconds),
            };
        }
    }

    private static void Follow(TracerProviderBuilder spans, TracingOptions tracing)
    {
        spans.ConfigureResource(resource => resource.AddService(
            tracing.ServiceName, serviceInstanceId: tracing.InstanceId.Length > 0 ? tracing.InstanceId : null, autoGenerateServiceInstanceId: false));
        spans.SetSampler(new ParentBasedSampler(
            tracing.SamplesPerMillion == 0 ? new AlwaysOffSampler() : new TraceIdRatioBasedSampler(tracing.SamplesPerMillion / Million)));
        spans.AddOtlpExporter(receiver =>
        {
            receiver.Protocol = OtlpExportProtocol.Grpc;
            receiver.Endpoint = new Uri("http://" + tracing.Address);
            ResolveOffPool(receiver);
        });
    }
}
