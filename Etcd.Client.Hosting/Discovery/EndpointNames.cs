using System.Buffers;
using System.Text.Json;
using Microsoft.Extensions.Configuration;

namespace Etcd.Client.Hosting;

/// <summary>
/// Handles the name of an endpoint, as in <c>http://_grpc.orders</c>. The name is stored as the endpoint's metadata,
/// <c>{"name":"grpc"}</c>, which other clients ignore.
/// </summary>
internal static class EndpointNames
{
    private const string Property = "name";

    public static string? Of(EtcdServiceEndpoint endpoint) =>
        endpoint.Metadata is { ValueKind: JsonValueKind.Object } metadata
        && metadata.TryGetProperty(Property, out JsonElement name) && name.ValueKind == JsonValueKind.String
            ? name.GetString()
            : null;

    public static EtcdServiceEndpoint With(string address, string? name)
    {
        if (name is null)
            return new EtcdServiceEndpoint(address);
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteString(Property, name);
            json.WriteEndObject();
        }

        return new EtcdServiceEndpoint(address, JsonElement.Parse(buffer.WrittenSpan));
    }

    /// <summary>The name that <c>Kestrel:Endpoints</c> gives to the listener with this URL's port; null for none.</summary>
    public static string? InKestrel(IConfiguration? configuration, string url) => configuration?.GetSection("Kestrel:Endpoints").GetChildren()
        .FirstOrDefault(endpoint => endpoint["Url"]?.TrimEnd('/').EndsWith($":{new Uri(url).Port}", StringComparison.Ordinal) == true)?.Key;
}
