using System.Text.Json.Serialization;
using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>The stored JSON of history entries, seeds and the status of rollouts.</summary>
[JsonSerializable(typeof(EtcdSettingsHistoryEntry))]
[JsonSerializable(typeof(RolloutStatus))]
[JsonSerializable(typeof(Dictionary<string, string>))]
internal sealed partial class SettingsJson : JsonSerializerContext
{
    public static SettingsJson Stored { get; } = new(StoredJson.NewOptions());
}
