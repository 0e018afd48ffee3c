using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>The JSON bodies that members exchange. Like Go, omits fields that are zero.</summary>
internal static class PeerJson
{
    private const int FirstStartCharsMax = 64;

    /// <summary>Encodes a list of members, followed by a line break as from Go's encoder.</summary>
    public static byte[] Members(IReadOnlyList<Member> members)
    {
        var text = new ArrayBufferWriter<byte>();
        text.Write("["u8);
        for (int i = 0; i < members.Count; i++)
        {
            text.Write(i == 0 ? ""u8 : ","u8);
            text.Write(MemberJson.Encode(members[i]));
        }

        text.Write("]\n"u8);
        return text.WrittenSpan.ToArray();
    }

    /// <summary>Decodes a list of members.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static IReadOnlyList<Member> ReadMembers(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return document.RootElement.ValueKind switch
        {
            JsonValueKind.Array => [.. document.RootElement.EnumerateArray().Select(m => MemberJson.Decode(Encoding.UTF8.GetBytes(m.GetRawText())))],
            JsonValueKind.Null => [],
            _ => throw new JsonException("members must be an array"),
        };
    }

    /// <summary>Encodes a member's versions. etcd 3.5 has no storage version.</summary>
    public static byte[] Versions(string server, string cluster, string? storage) => Write(json =>
    {
        json.WriteString("etcdserver", server);
        json.WriteString("etcdcluster", cluster);
        if (storage is not null)
            json.WriteString("storage", storage);
    });

    /// <summary>Decodes a member's versions.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static PeerVersions ReadVersions(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return new PeerVersions(
            Text(document.RootElement, "etcdserver") ?? "",
            Text(document.RootElement, "etcdcluster") ?? "",
            Text(document.RootElement, "storage"));
    }

    /// <summary>Encodes a hash request.</summary>
    public static byte[] HashRequest(long revision) => Write(json => Number(json, "revision", revision));

    /// <summary>Decodes a hash request.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static long ReadHashRequest(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        return document.RootElement.ValueKind == JsonValueKind.Object
            ? Long(document.RootElement, "revision")
            : throw new JsonException("a request must be an object");
    }

    /// <summary>Encodes a hash.</summary>
    public static byte[] Hash(PeerHash hash) => Write(json =>
    {
        json.WriteStartObject("header");
        Number(json, "revision", hash.CurrentRevision);
        json.WriteEndObject();
        Number(json, "hash", hash.Hash);
        Number(json, "compact_revision", hash.CompactRevision);
        Number(json, "hash_revision", hash.Revision);
    });

    /// <summary>Decodes a hash.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static PeerHash ReadHash(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        JsonElement root = document.RootElement;
        long current = root.ValueKind == JsonValueKind.Object && root.TryGetProperty("header", out JsonElement header)
            ? Long(header, "revision")
            : throw new JsonException("a response must have a header");
        return new PeerHash(current, unchecked((uint)Long(root, "hash")), Long(root, "compact_revision"), Long(root, "hash_revision"));
    }

    /// <summary>Encodes the first-start request of a member without data.</summary>
    public static byte[] FirstStart(FirstStartRequest question) => Write(json =>
    {
        json.WriteString("member", question.Member.ToString());
        json.WriteString("start", question.Start);
    });

    /// <summary>Decodes the first-start request of a member without data.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static FirstStartRequest ReadFirstStart(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        string start = Text(document.RootElement, "start") ?? "";
        return start.Length <= FirstStartCharsMax && start.All(char.IsAsciiLetterOrDigit)
            ? new FirstStartRequest(Id(document.RootElement), start)
            : throw new JsonException("start is not valid");
    }

    /// <summary>Encodes the response to a first-start request.</summary>
    public static byte[] FirstStartResponse(FirstStartResponse response) => Write(json =>
    {
        json.WriteBoolean("empty", response.IsEmpty);
        json.WriteBoolean("has-taken-part", response.HasTakenPart);
        json.WriteString("member", response.Member.ToString());
        json.WriteString("cluster", response.ClusterId.ToString("x", CultureInfo.InvariantCulture));
        json.WriteString("process", response.Process);
        if (response.IsRetired is { } isRetired)
            json.WriteBoolean("retired", isRetired);
    });

    /// <summary>Decodes the response to a first-start request.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static FirstStartResponse ReadFirstStartResponse(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        JsonElement root = document.RootElement;
        return new FirstStartResponse(Bool(root, "empty"), Bool(root, "has-taken-part"))
        {
            Member = IdOrNone(root, "member"),
            ClusterId = IdOrNone(root, "cluster").Value,
            Process = Text(root, "process") ?? "",
            IsRetired = root.TryGetProperty("retired", out _) ? Bool(root, "retired") : null,
        };
    }

    /// <summary>Encodes the request of a member that has lost its data.</summary>
    public static byte[] ReplacementRequest(ReplacementRequest request) => Write(json =>
    {
        json.WriteString("member", request.Member.ToString());
        json.WriteStartArray("urls");
        foreach (string url in request.Urls)
            json.WriteStringValue(url);

        json.WriteEndArray();
        json.WriteBoolean("begun", request.HasBegun);
        json.WriteString("process", request.Process);
        json.WriteBoolean("listed", request.IsListed);
        if (!request.Pending.IsNone)
            json.WriteString("pending", request.Pending.ToString());
    });

    /// <summary>Decodes the request of a member that has lost its data.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static ReplacementRequest ReadReplacementRequest(ReadOnlyMemory<byte> json)
    {
        using var document = JsonDocument.Parse(json);
        MemberId member = Text(document.RootElement, "member") == MemberId.None.ToString() ? MemberId.None : Id(document.RootElement);
        return document.RootElement.TryGetProperty("urls", out JsonElement urls) && urls.ValueKind == JsonValueKind.Array
            && urls.EnumerateArray().All(static u => u.ValueKind == JsonValueKind.String)
            ? new ReplacementRequest(
                member,
                [.. urls.EnumerateArray().Select(static u => u.GetString()!)],
                Bool(document.RootElement, "begun"),
                IdOrNone(document.RootElement, "pending"))
            {
                Process = Text(document.RootElement, "process") ?? "",
                IsListed = document.RootElement.TryGetProperty("listed", out _) && Bool(document.RootElement, "listed"),
            }
            : throw new JsonException("urls must be strings");
    }

    /// <summary>Encodes the response to a replacement request; the cluster id goes in a header.</summary>
    public static byte[] Replacement(ReplacementResponse replacementResponse) => Write(json =>
    {
        json.WriteString("member", replacementResponse.Member.Id.ToString());
        json.WritePropertyName("members");
        json.WriteRawValue(Members(replacementResponse.Members));
    });

    /// <summary>Decodes the response to a replacement request.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static ReplacementResponse ReadReplacement(ReadOnlyMemory<byte> json, ulong clusterId)
    {
        using var document = JsonDocument.Parse(json);
        MemberId id = Id(document.RootElement);
        IReadOnlyList<Member> members = document.RootElement.TryGetProperty("members", out JsonElement list)
            ? ReadMembers(Encoding.UTF8.GetBytes(list.GetRawText()))
            : [];
        return new ReplacementResponse(
            clusterId, members.FirstOrDefault(m => m.Id == id) ?? throw new JsonException("the member is not on the list"), members);
    }

    private static byte[] Write(Action<Utf8JsonWriter> fields)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            json.WriteStartObject();
            fields(json);
            json.WriteEndObject();
        }

        return text.WrittenSpan.ToArray();
    }

    private static void Number(Utf8JsonWriter json, string name, long value)
    {
        if (value != 0)
            json.WriteNumber(name, value);
    }

    private static string? Text(JsonElement root, string name) =>
        root.ValueKind == JsonValueKind.Object && root.TryGetProperty(name, out JsonElement text) && text.ValueKind == JsonValueKind.String
            ? text.GetString()
            : null;

    private static bool Bool(JsonElement root, string name) => root.ValueKind == JsonValueKind.Object
        && root.TryGetProperty(name, out JsonElement value)
        && value.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? value.GetBoolean()
            : throw new JsonException($"{name} must be true or false");

    private static MemberId Id(JsonElement root) => PeerIdentity.TryParseId(Text(root, "member"), out MemberId id) && !id.IsNone
        ? id
        : throw new JsonException("member is not an id");

    private static MemberId IdOrNone(JsonElement root, string name) =>
        PeerIdentity.TryParseId(Text(root, name), out MemberId id) ? id : MemberId.None;

    private static long Long(JsonElement root, string name)
    {
        if (root.ValueKind != JsonValueKind.Object || !root.TryGetProperty(name, out JsonElement number))
            return 0;

        return number.ValueKind == JsonValueKind.Number && number.TryGetInt64(out long value)
            ? value
            : throw new JsonException(string.Create(CultureInfo.InvariantCulture, $"{name} is not an integer"));
    }
}
