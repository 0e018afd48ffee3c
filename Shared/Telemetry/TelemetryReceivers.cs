using System.Globalization;
using OpenTelemetry.Exporter;

namespace Etcd.ServiceDefaults;

/// <summary>
/// The receivers of telemetry, as set by OpenTelemetry's environment variables: one endpoint for all signals or one per signal, and none if a
/// signal's exporter is "none". The exporter itself only supports the variables for all signals. Etcd.Server compiles this file too.
/// </summary>
/// <param name="variable">Returns the value of an environment variable; null if it is not set.</param>
internal sealed class TelemetryReceivers(Func<string, string?> variable)
{
    /// <summary>Spans, as named in the variables.</summary>
    public const string Traces = "TRACES";

    /// <summary>Metrics, as named in the variables.</summary>
    public const string Metrics = "METRICS";

    /// <summary>Logs, as named in the variables.</summary>
    public const string Logs = "LOGS";

    /// <summary>A final adjustment of each exporter's options.</summary>
    public Action<OtlpExporterOptions>? Adjust { get; init; }

    /// <summary>Whether any signal has a receiver.</summary>
    public bool HasAny => Has(Traces) || Has(Metrics) || Has(Logs);

    /// <summary>Whether a signal has a receiver.</summary>
    /// <param name="signal">The signal's name.</param>
    public bool Has(string signal)
    {
        if (string.Equals(variable("OTEL_SDK_DISABLED"), "true", StringComparison.OrdinalIgnoreCase))
            return false;

        return variable($"OTEL_{signal}_EXPORTER") is { Length: > 0 } exporters
            ? exporters.Split(',', StringSplitOptions.TrimEntries).Contains("otlp", StringComparer.OrdinalIgnoreCase)
            : variable("OTEL_EXPORTER_OTLP_ENDPOINT") is { Length: > 0 } || Own(signal, "ENDPOINT") is not null;
    }

    /// <summary>Applies the signal's own variables to an exporter.</summary>
    /// <param name="signal">The signal's name.</param>
    /// <param name="exporter">The exporter's options, already set from the variables for all signals.</param>
    public void Configure(string signal, OtlpExporterOptions exporter)
    {
        if (Own(signal, "PROTOCOL") is { } protocol)
            exporter.Protocol = protocol == "grpc" ? OtlpExportProtocol.Grpc : OtlpExportProtocol.HttpProtobuf;

        if (Own(signal, "ENDPOINT") is { } endpoint)
            exporter.Endpoint = new Uri(endpoint);

        if (Own(signal, "HEADERS") is { } headers)
            exporter.Headers = headers;

        if (int.TryParse(Own(signal, "TIMEOUT"), NumberStyles.None, CultureInfo.InvariantCulture, out int milliseconds))
            exporter.TimeoutMilliseconds = milliseconds;

        Adjust?.Invoke(exporter);
    }

    private string? Own(string signal, string what) => variable($"OTEL_EXPORTER_OTLP_{signal}_{what}") is { Length: > 0 } value ? value : null;
}
