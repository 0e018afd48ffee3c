using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Etcd.Client;

/// <summary>The format of the values below partitions/ and schedules/. Unknown fields are ignored.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(WorkMember))]
[JsonSerializable(typeof(PartitionMember))]
[JsonSerializable(typeof(PartitionOwner))]
[JsonSerializable(typeof(ScheduleMember))]
[JsonSerializable(typeof(SchedulePause))]
[JsonSerializable(typeof(ScheduleState))]
[JsonSerializable(typeof(ScheduleSummary))]
[JsonSerializable(typeof(ScheduleTrigger))]
internal sealed partial class WorkJson : JsonSerializerContext
{
    public static EtcdValue Write<T>(T value, JsonTypeInfo<T> type) => JsonSerializer.SerializeToUtf8Bytes(value, type);

    /// <returns>Null if the key is missing or holds something else.</returns>
    public static T? Read<T>(EtcdKeyValue? key, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return key?.ReadJson(type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
