using System.Buffers;
using System.Reflection;
using System.Text.Json;

namespace Etcd.Client;

/// <summary>
/// The default value of a lock's key: <c>{"service":"orders","host":"web-1","pid":42,"requested":"2026-05-01T14:00:00Z"}</c>,
/// with <c>"places"</c> for a semaphore. It is informational: no client bases a decision on it, and Go clients ignore it.
/// </summary>
internal sealed record LockHolder(string Service, string Host, int ProcessId, DateTimeOffset Requested, int? Places)
{
    private static readonly string HostName = Environment.MachineName;

    // Aspire and most deployments set the variable.
    private static readonly string ServiceName = Environment.GetEnvironmentVariable("OTEL_SERVICE_NAME") is { Length: > 0 } name
        ? name
        : Assembly.GetEntryAssembly()?.GetName().Name ?? "unknown";

    /// <param name="now">The time of the request.</param>
    /// <param name="places">The number of slots of a semaphore; 0 for other locks.</param>
    public static EtcdValue OfThisProcess(DateTimeOffset now, int places)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteString("service", ServiceName);
            json.WriteString("host", HostName);
            json.WriteNumber("pid", Environment.ProcessId);
            json.WriteString("requested", DateTimeOffset.FromUnixTimeSeconds(now.ToUnixTimeSeconds()).UtcDateTime);
            if (places != 0)
                json.WriteNumber("places", places);
            json.WriteEndObject();
        }

        return bytes.WrittenMemory;
    }

    /// <returns>Null for any other value.</returns>
    public static LockHolder? Parse(EtcdValue value)
    {
        if (!value.Span.StartsWith("{\"service\":"u8))
            return null;
        try
        {
            using var document = JsonDocument.Parse(value.Memory);
            JsonElement root = document.RootElement;
            return new LockHolder(
                root.GetProperty("service").GetString() ?? "",
                root.GetProperty("host").GetString() ?? "",
                root.GetProperty("pid").GetInt32(),
                root.GetProperty("requested").GetDateTimeOffset(),
                root.TryGetProperty("places", out JsonElement places) && places.GetInt32() is > 0 and var count ? count : null);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }

    public override string ToString() => $"{Service} on {Host}, process {ProcessId}";
}
