using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Etcd.Server.Membership;

namespace Etcd.Server.Snapshots.State;

/// <summary>
/// The membership in the format of etcd's old (v2) store, a tree of named nodes as JSON. Go members up to 3.5 read the members and the agreed
/// version from it, not from the database:
/// <code>
/// /0/members/ID/raftAttributes   {"peerURLs":["http://127.0.0.1:2380"]}
/// /0/members/ID/attributes       {"name":"default","clientURLs":["http://127.0.0.1:2379"]}
/// /0/removed_members/ID
/// /0/version                     3.7.0
/// /1                             (keys of clients before v3: none)
/// </code>
/// The store's metrics and event history are omitted; readers then start with empty ones.
/// </summary>
internal static class V2MembershipStore
{
    private const int FormatVersion = 2;

    // The default encoder escapes more than JSON requires; readers get the same strings either way.
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] Encode(ClusterState.Snapshot membership)
    {
        var root = new Node("/");
        Node members = root.Directory("0").Directory("members");
        root.Directory("1");
        foreach (Member member in membership.Members)
        {
            Node node = members.Directory(StateBuckets.MemberText(member.Id));
            node.File("raftAttributes", RaftAttributes(member));
            if (member.IsStarted || member.ClientUrls.Count > 0)
                node.File("attributes", Attributes(member));
        }

        if (membership.Removed.Count > 0)
        {
            Node removed = root.Directory("0").Directory("removed_members");
            foreach (Primitives.MemberId id in membership.Removed)
                removed.File(StateBuckets.MemberText(id), "");
        }

        if (membership.Version is { } version)
            root.Directory("0").File("version", version);

        return Write(json =>
        {
            int index = 0;
            json.WriteStartObject();
            json.WritePropertyName("Root");
            root.Write(json, ref index);
            json.WriteNumber("CurrentIndex", index);
            json.WriteNumber("CurrentVersion", FormatVersion);
            json.WriteEndObject();
        }).WrittenSpan.ToArray();
    }

    /// <summary>Reads the output of <see cref="Encode"/> or of etcd.</summary>
    /// <param name="store">The encoded store.</param>
    /// <param name="hasClientsKeys">Whether it contains keys that clients wrote with the API before v3.</param>
    /// <returns>Null if the bytes are not such a store.</returns>
    public static ClusterState.Snapshot? Decode(ReadOnlyMemory<byte> store, out bool hasClientsKeys)
    {
        hasClientsKeys = false;
        try
        {
            using var json = JsonDocument.Parse(store);
            JsonElement root = json.RootElement.GetProperty("Root");
            hasClientsKeys = Children(root, "1").Any();
            return new ClusterState.Snapshot(
                [.. Children(root, "0", "members").Select(ReadMember).OrderBy(m => m.Id.Value)],
                Children(root, "0").Where(n => n.Name == "version").Select(n => n.Value.GetProperty("Value").GetString()).FirstOrDefault(),
                [.. Children(root, "0", "removed_members").Select(n => ReadId(n.Name)).OrderBy(id => id.Value)]);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or FormatException or InvalidOperationException)
        {
            return null;
        }
    }

    private static JsonElement.ObjectEnumerator Children(JsonElement node, params ReadOnlySpan<string> path)
    {
        foreach (string name in path)
        {
            if (!node.TryGetProperty("Children", out JsonElement children) || children.ValueKind != JsonValueKind.Object
                || !children.TryGetProperty(name, out node))
            {
                return default;
            }
        }

        return node.TryGetProperty("Children", out JsonElement found) && found.ValueKind == JsonValueKind.Object ? found.EnumerateObject() : default;
    }

    private static Member ReadMember(JsonProperty node)
    {
        var member = new Member(ReadId(node.Name), [], IsLearner: false, Name: "", ClientUrls: []);
        foreach (JsonProperty file in Children(node.Value))
        {
            using var json = JsonDocument.Parse(file.Value.GetProperty("Value").GetString() ?? "");
            JsonElement value = json.RootElement;
            member = file.Name == "raftAttributes"
                ? member with { PeerUrls = ReadList(value, "peerURLs"), IsLearner = value.TryGetProperty("isLearner", out JsonElement learner) && learner.GetBoolean() }
                : member with { Name = value.TryGetProperty("name", out JsonElement name) ? name.GetString() ?? "" : "", ClientUrls = ReadList(value, "clientURLs") };
        }

        return member;
    }

    private static string[] ReadList(JsonElement value, string name) =>
        value.TryGetProperty(name, out JsonElement list) && list.ValueKind == JsonValueKind.Array
            ? [.. list.EnumerateArray().Select(static u => u.GetString() ?? "")]
            : [];

    private static Primitives.MemberId ReadId(string text) =>
        new(ulong.Parse(text, System.Globalization.NumberStyles.AllowHexSpecifier, System.Globalization.CultureInfo.InvariantCulture));

    private static string RaftAttributes(Member member) => Text(json =>
    {
        WriteList(json, "peerURLs", member.PeerUrls);
        if (member.IsLearner)
            json.WriteBoolean("isLearner", true);
    });

    private static string Attributes(Member member) => Text(json =>
    {
        if (member.Name.Length > 0)
            json.WriteString("name", member.Name);

        if (member.ClientUrls.Count > 0)
            WriteList(json, "clientURLs", member.ClientUrls);
    });

    private static void WriteList(Utf8JsonWriter json, string name, IReadOnlyList<string> values)
    {
        json.WriteStartArray(name);
        foreach (string value in values)
            json.WriteStringValue(value);

        json.WriteEndArray();
    }

    private static string Text(Action<Utf8JsonWriter> body) => System.Text.Encoding.UTF8.GetString(Write(json =>
    {
        json.WriteStartObject();
        body(json);
        json.WriteEndObject();
    }).WrittenSpan);

    private static ArrayBufferWriter<byte> Write(Action<Utf8JsonWriter> body)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using var json = new Utf8JsonWriter(buffer, Options);
        body(json);
        json.Flush();
        return buffer;
    }

    /// <summary>A node. It is a directory if it has a table of children, even an empty one.</summary>
    private sealed class Node(string path)
    {
        private SortedDictionary<string, Node>? _children;
        private string _value = "";

        public Node Directory(string name)
        {
            Node child = Child(name);
            child._children ??= new(StringComparer.Ordinal);
            return child;
        }

        public void File(string name, string value) => Child(name)._value = value;

        public void Write(Utf8JsonWriter json, ref int index)
        {
            json.WriteStartObject();
            json.WriteString("Path", path);
            json.WriteNumber("CreatedIndex", index);
            json.WriteNumber("ModifiedIndex", index);
            json.WriteString("ExpireTime", "0001-01-01T00:00:00Z");
            json.WriteString("Value", _value);
            json.WritePropertyName("Children");
            if (_children is null)
            {
                index++;
                json.WriteNullValue();
            }
            else
            {
                json.WriteStartObject();
                foreach ((string name, Node child) in _children)
                {
                    json.WritePropertyName(name);
                    child.Write(json, ref index);
                }

                json.WriteEndObject();
            }

            json.WriteEndObject();
        }

        private Node Child(string name)
        {
            _children ??= new(StringComparer.Ordinal);
            if (!_children.TryGetValue(name, out Node? child))
            {
                child = new Node(path == "/" ? "/" + name : path + "/" + name);
                _children.Add(name, child);
            }

            return child;
        }
    }
}
