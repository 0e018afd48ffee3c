using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Etcd.Client;

namespace Etcd.Configuration.Formats;

/// <summary>The JSON that providers and commands exchange through etcd.</summary>
[JsonSerializable(typeof(EtcdInstanceReport))]
[JsonSerializable(typeof(Candidate))]
internal sealed partial class StoredJson : JsonSerializerContext
{
    public static StoredJson Stored { get; } = new(NewOptions());

    public static JsonSerializerOptions NewOptions() => new(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>Returns null for a missing or malformed value: these are ordinary keys, and one stray put must not block every tool.</summary>
    public static T? TryRead<T>(EtcdKeyValue? item, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return item is null ? null : JsonSerializer.Deserialize(item.Value.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
