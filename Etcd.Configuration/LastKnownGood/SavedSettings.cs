using System.Text.Json;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.LastKnownGood;

/// <summary>
/// The content of a last known good file. Format 1 has the settings: <c>"settings":{"Color":"blue","None":null}</c>. Format 2 has what etcd holds,
/// so that nothing is saved that a parser has decrypted: <c>"keys":[{"key":BASE64,"value":BASE64,"created":3,"modified":7,"version":2}]</c>. Both
/// also have <c>format</c>, <c>selection</c>, <c>revision</c> and <c>savedAt</c>. Formats 3 and 4 are the same with sealed values, which stay
/// sealed.
/// </summary>
/// <param name="Revision">The revision.</param>
/// <param name="Settings">The settings in format 1; otherwise null.</param>
/// <param name="Keys">The keys in format 2; otherwise null.</param>
internal sealed record SavedSettings(long Revision, IDictionary<string, string?>? Settings, IReadOnlyList<EtcdKeyValue>? Keys)
{
    public bool HasSealed { get; init; }

    public int Format => (Keys is null ? 1 : 2) + (HasSealed ? 2 : 0);

    public bool IsEmpty => (Keys?.Count ?? Settings!.Count) == 0;

    /// <summary>Returns null for an unknown format.</summary>
    public static SavedSettings? Read(JsonElement root)
    {
        long revision = root.GetProperty("revision").GetInt64();
        int format = root.GetProperty("format").GetInt32();
        switch (format)
        {
            case 1 or 3:
                var settings = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
                foreach (JsonProperty setting in root.GetProperty("settings").EnumerateObject())
                    settings[setting.Name] = setting.Value.GetString();
                return new SavedSettings(revision, settings, null) { HasSealed = format == 3 };
            case 2 or 4:
                return new SavedSettings(revision, null, [.. root.GetProperty("keys").EnumerateArray().Select(ReadKey)]) { HasSealed = format == 4 };
            default:
                return null;
        }
    }

    /// <summary>The keys of format 2, to build settings from.</summary>
    public StoreView ToView() => StoreView.Of(Revision, Keys!);

    /// <summary>The settings of format 1.</summary>
    public SettingsSnapshot ToSnapshot() => new(EtcdConfigurationOrigin.LastKnownGoodFile, Revision, Settings!);

    /// <summary>The sealed settings, and the names that they must be sealed for, unless those were checked before saving.</summary>
    public (string Setting, string[]? Names)[] FindSealed() =>
        HasSealed ? [.. Settings!.Where(s => EtcdSealingKey.IsSealed(s.Value)).Select(s => (s.Key, (string[]?)null))] : FindSealedInFormat1();

    // A file of format 1 from release 0.2.0 can have sealed values as ordinary text, with names that were never checked.
    private (string Setting, string[]? Names)[] FindSealedInFormat1() =>
        [.. Settings!.Where(s => SealedValue.OccursIn(s.Value)).Select(s => (s.Key, (string[]?)[s.Key]))];

    public void WriteContent(Utf8JsonWriter writer)
    {
        if (Keys is null)
        {
            writer.WriteStartObject("settings");
            foreach ((string name, string? value) in Settings!)
                writer.WriteString(name, value);
            writer.WriteEndObject();
            return;
        }

        writer.WriteStartArray("keys");
        foreach (EtcdKeyValue item in Keys)
        {
            writer.WriteStartObject();
            writer.WriteBase64String("key", item.Key.Span);
            writer.WriteBase64String("value", item.Value.Span);
            writer.WriteNumber("created", item.CreateRevision);
            writer.WriteNumber("modified", item.ModRevision);
            writer.WriteNumber("version", item.Version);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    private static EtcdKeyValue ReadKey(JsonElement item) => new(
        item.GetProperty("key").GetBytesFromBase64(),
        item.GetProperty("value").GetBytesFromBase64(),
        item.GetProperty("created").GetInt64(),
        item.GetProperty("modified").GetInt64(),
        item.GetProperty("version").GetInt64());
}
