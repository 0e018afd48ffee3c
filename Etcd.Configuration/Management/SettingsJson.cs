using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Etcd.Client;
using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Rollouts.Driver;

namespace Etcd.Configuration.Management;

/// <summary>The stored JSON of history entries, seeds, instance reports and rollouts.</summary>
[JsonSerializable(typeof(EtcdSettingsHistoryEntry))]
[JsonSerializable(typeof(EtcdInstanceReport))]
[JsonSerializable(typeof(Candidate))]
[JsonSerializable(typeof(RolloutStatus))]
[JsonSerializable(typeof(Dictionary<string, string>))]
internal sealed partial class SettingsJson : JsonSerializerContext
{
    public static SettingsJson Stored { get; } = new(new JsonSerializerOptions(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    });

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
