using System.Globalization;
using System.Text;
using System.Text.Json;
using Etcd.Protocol.Wire;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;

namespace Etcd.Server.Commands;

/// <summary>
/// The entry that members of etcd 3.5 write for a member's attributes and the cluster's version: a request of the old API
/// (etcdserverpb.Request: 1 id, 2 method, 3 path, 4 value), without the envelope of <see cref="CommandReader"/>. Example: method <c>PUT</c>,
/// path <c>/0/members/8e9e05c52164694d/attributes</c>, value <c>{"name":"a","clientURLs":["http://localhost:2379"]}</c>; or path
/// <c>/0/version</c>, value <c>3.5.0</c>. No other request of that API affects today's state.
/// </summary>
internal static class LegacyRequest
{
    /// <summary>The field of the method. The envelope no longer uses this number, so it tells the two apart.</summary>
    public const int MethodField = 2;

    private const string MembersPath = "/0/members/";
    private const string AttributesPath = "/attributes";
    private const string VersionPath = "/0/version";
    private const string ClientsPath = "/1/";

    /// <summary>Applies the request, if it has any effect.</summary>
    /// <param name="data">The entry's data.</param>
    /// <param name="cluster">The members.</param>
    /// <exception cref="ProtoFormatException">The data is malformed, so the log is corrupt.</exception>
    public static void Apply(ReadOnlySpan<byte> data, ClusterState cluster)
    {
        (string method, string path, string value) = Read(data);
        if (method != "PUT")
            return;

        if (path == VersionPath)
        {
            cluster.SetVersion(value);
        }
        else if (path.StartsWith(MembersPath, StringComparison.Ordinal) && path.EndsWith(AttributesPath, StringComparison.Ordinal)
            && ulong.TryParse(path[MembersPath.Length..^AttributesPath.Length], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id))
        {
            SetAttributes(new MemberId(id), value, cluster);
        }
    }

    /// <summary>Whether the request is about a client's key in the old API, which this server does not support.</summary>
    /// <param name="data">The entry's data.</param>
    /// <exception cref="ProtoFormatException">The data is malformed.</exception>
    public static bool IsClientRequest(ReadOnlySpan<byte> data) => Read(data).Path.StartsWith(ClientsPath, StringComparison.Ordinal);

    private static (string Method, string Path, string Value) Read(ReadOnlySpan<byte> data)
    {
        string method = "", path = "", value = "";
        var reader = new ProtoReader(data);
        while (!reader.IsAtEnd)
        {
            uint tag = reader.ReadTag();
            switch (tag)
            {
                case 0x12:
                    method = Encoding.UTF8.GetString(reader.ReadBytes());
                    break;
                case 0x1a:
                    path = Encoding.UTF8.GetString(reader.ReadBytes());
                    break;
                case 0x22:
                    value = Encoding.UTF8.GetString(reader.ReadBytes());
                    break;
                default:
                    reader.Skip(tag);
                    break;
            }
        }

        return (method, path, value);
    }

    private static void SetAttributes(MemberId id, string json, ClusterState cluster)
    {
        using var document = JsonDocument.Parse(json);
        JsonElement root = document.RootElement;
        string name = root.TryGetProperty("name", out JsonElement text) ? text.GetString() ?? "" : "";
        string[] urls = root.TryGetProperty("clientURLs", out JsonElement list) && list.ValueKind == JsonValueKind.Array
            ? [.. list.EnumerateArray().Select(u => u.GetString() ?? "")]
            : [];
        cluster.SetAttributes(id, name, urls);
    }
}
