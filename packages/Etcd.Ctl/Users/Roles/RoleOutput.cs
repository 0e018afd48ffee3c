using Etcd.Client;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Output;
using Etcd.Protocol.Authpb;
using Etcd.Protocol.Etcdserverpb;
using PermissionType = Etcd.Protocol.Authpb.Permission.Types.Type;

namespace Etcd.Ctl.Users.Roles;

/// <summary>A role with what it permits, in each format.</summary>
internal static class RoleOutput
{
    private const string Root = "root";

    public static CommandOutput Answer(string role, AuthRoleGetResponse response, OutputOptions style) => new()
    {
        Simple = o => Simple(o, role, response),
        Fields = o =>
        {
            HeaderOutput.Fields(o, response.Header, style.IsHex);
            foreach (Permission permission in response.Perm)
                Fields(o, permission);
        },
        Json = HeaderOutput.JsonWith(response.Header, json => json.List("perm", response.Perm, Json)),
        Protobuf = o => HeaderOutput.Protobuf(o, response),
    };

    private static void Simple(ByteOutput output, string role, AuthRoleGetResponse response)
    {
        output.WriteLine($"Role {role}");
        // Members before 3.6 list nothing for root, who may do everything.
        IEnumerable<Permission> all = role == Root && response.Perm.Count == 0
            ? [new Permission { PermType = PermissionType.Readwrite, RangeEnd = Google.Protobuf.ByteString.CopyFrom(0) }]
            : response.Perm;
        output.WriteLine("KV Read:");
        foreach (Permission permission in all.Where(p => p.PermType is PermissionType.Read or PermissionType.Readwrite))
            Range(output, permission);

        output.WriteLine("KV Write:");
        foreach (Permission permission in all.Where(p => p.PermType is PermissionType.Write or PermissionType.Readwrite))
            Range(output, permission);
    }

    private static void Range(ByteOutput output, Permission permission)
    {
        (ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> end) = (permission.Key.Memory, permission.RangeEnd.Memory);
        if (end.IsEmpty)
        {
            output.Write("\t");
            output.WriteLine(key.Span);
            return;
        }

        output.Write("\t[");
        output.Write(key.Span);
        output.Write(", ");
        if (end.Span.SequenceEqual("\0"u8))
        {
            output.Write("<open ended>");
        }
        else
        {
            output.Write(end.Span);
            output.Write(")");
        }

        if (!key.IsEmpty && EtcdRange.Prefix(key).End == end)
        {
            output.Write(" (prefix ");
            output.Write(key.Span);
            output.Write(")");
        }

        output.WriteLine();
    }

    private static void Fields(ByteOutput output, Permission permission)
    {
        output.WriteLine($"\"PermType\" :  {permission.PermType.ToString().ToUpperInvariant()}");
        output.WriteLine($"\"Key\" : {GoText.Quote(permission.Key.Span)}");
        output.WriteLine($"\"RangeEnd\" : {GoText.Quote(permission.RangeEnd.Span)}");
    }

    private static void Json(GoJson json, Permission permission)
    {
        json.Number("permType", (long)permission.PermType);
        json.Bytes("key", permission.Key.Span);
        json.Bytes("range_end", permission.RangeEnd.Span);
    }
}
