using System.Globalization;
using System.Text.Json;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>The JSON manifest of a full state. It is written last, so a state that has a manifest is complete.</summary>
/// <param name="Parts">Number of parts: gzip files that together are an etcd database.</param>
/// <param name="Bytes">Size of the database.</param>
internal sealed record FullStateManifest(int Parts, long Bytes)
{
    /// <summary>The file name of part 0.</summary>
    public const string FirstPart = "00000.db.gz";

    /// <summary>The last compaction in the state; -1 if there was none.</summary>
    public long CompactRevision { get; init; }

    /// <summary>
    /// The running members' hashes (HashKV) of the history up to the state's revision; empty if no hash was available.
    /// </summary>
    public IReadOnlyDictionary<MemberId, uint> Hashes { get; init; } = new Dictionary<MemberId, uint>();

    /// <summary>The name of a part.</summary>
    /// <param name="timeline">The timeline.</param>
    /// <param name="state">The state.</param>
    /// <param name="number">The part, from 0 on.</param>
    public static string PartName(TimelineName timeline, FullStateName state, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"{timeline.States}{state}/{number:d5}.db.gz");

    /// <summary>The object name of a state's manifest.</summary>
    public static string NameOf(TimelineName timeline, FullStateName state) => timeline.States + state + FullStateName.Extension;

    /// <summary>Reads the manifest of a state.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    /// <exception cref="InvalidDataException">The manifest is corrupt or missing.</exception>
    public static FullStateManifest Read(IArchiveTarget target, TimelineName timeline, FullStateName state)
    {
        string name = NameOf(timeline, state);
        byte[] content = target.Read(name) ?? throw new InvalidDataException($"{name} is missing in the archive");
        try
        {
            using var json = JsonDocument.Parse(content);
            JsonElement root = json.RootElement;
            return new FullStateManifest(root.GetProperty("parts").GetInt32(), root.GetProperty("bytes").GetInt64())
            {
                CompactRevision = root.GetProperty("compactRevision").GetInt64(),
                Hashes = root.GetProperty("hashes").EnumerateObject().ToDictionary(
                    static hash => new MemberId(ulong.Parse(hash.Name, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)),
                    static hash => hash.Value.GetUInt32()),
            };
        }
        catch (Exception e) when (
            e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException or OverflowException or ArgumentException)
        {
            throw new InvalidDataException($"{name} is corrupt: {e.Message}", e);
        }
    }

    /// <summary>Checks that a state's manifest can be read and that its parts exist. Does not read the parts.</summary>
    /// <returns>A description of the problem; null if there is no problem.</returns>
    public static string? FindMissingObject(IArchiveTarget target, TimelineName timeline, FullStateName state)
    {
        try
        {
            string folder = $"{timeline.States}{state}/";
            HashSet<string> found = [.. target.List(folder).Select(part => folder + part)];
            return Enumerable.Range(0, Math.Max(1, Read(target, timeline, state).Parts))
                .Select(part => PartName(timeline, state, part))
                .FirstOrDefault(part => !found.Contains(part)) is { } lost ? $"{lost} is missing in the archive" : null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            json.WriteNumber("parts", Parts);
            json.WriteNumber("bytes", Bytes);
            json.WriteNumber("compactRevision", CompactRevision);
            json.WriteStartObject("hashes");
            foreach ((MemberId member, uint hash) in Hashes)
                json.WriteNumber(member.Value.ToString("x", CultureInfo.InvariantCulture), hash);

            json.WriteEndObject();
            json.WriteEndObject();
        }

        return bytes.ToArray();
    }
}
