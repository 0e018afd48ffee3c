using System.Globalization;
using System.Text.Json;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>Describes a full state, in JSON. It is written last, so a state with a description is complete.</summary>
/// <param name="Parts">Number of parts: gzip files that together are an etcd database.</param>
/// <param name="Bytes">Size of the database.</param>
internal sealed record StateDescription(int Parts, long Bytes)
{
    /// <summary>The file name of part 0.</summary>
    public const string FirstPart = "00000.db.gz";

    /// <summary>The last compaction in the state; -1 if there was none.</summary>
    public long CompactRevision { get; init; }

    /// <summary>The hashes of the history up to the state's revision that the running members gave (HashKV); empty if none could be had.</summary>
    public IReadOnlyDictionary<MemberId, uint> Hashes { get; init; } = new Dictionary<MemberId, uint>();

    /// <summary>The name of a part.</summary>
    /// <param name="timeline">The timeline.</param>
    /// <param name="state">The state.</param>
    /// <param name="number">The part, from 0 on.</param>
    public static string PartName(TimelineName timeline, StateName state, int number) =>
        string.Create(CultureInfo.InvariantCulture, $"{timeline.States}{state}/{number:d5}.db.gz");

    /// <summary>The name of the description.</summary>
    public static string NameOf(TimelineName timeline, StateName state) => timeline.States + state + StateName.Extension;

    /// <summary>Reads the description of a state.</summary>
    /// <exception cref="IOException">The archive cannot be read.</exception>
    /// <exception cref="InvalidDataException">It is damaged or missing.</exception>
    public static StateDescription Read(IArchiveTarget target, TimelineName timeline, StateName state)
    {
        string name = NameOf(timeline, state);
        byte[] content = target.Read(name) ?? throw new InvalidDataException($"{name} is missing in the archive");
        try
        {
            using var json = JsonDocument.Parse(content);
            JsonElement root = json.RootElement;
            return new StateDescription(root.GetProperty("parts").GetInt32(), root.GetProperty("bytes").GetInt64())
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

    /// <summary>Checks that a state's description can be read and that its parts exist. Does not read the parts.</summary>
    /// <returns>What is wrong; null if nothing is.</returns>
    public static string? FindLoss(IArchiveTarget target, TimelineName timeline, StateName state)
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
