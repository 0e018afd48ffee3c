using System.Collections.Frozen;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.GoogleApi;
using Etcd.Protocol.Historypb;
using Etcd.Protocol.Restorepb;
using Etcd.Protocol.Usagepb;
using Etcd.Protocol.V3Electionpb;
using Etcd.Protocol.V3Lockpb;
using Google.Protobuf.Reflection;

namespace Etcd.Server.Api.Gateway;

/// <summary>Maps paths to methods, from the <c>google.api.http</c> options in the .proto files.</summary>
internal static class GatewayRoutes
{
    private static readonly FrozenDictionary<string, MethodDescriptor> Methods = Read();

    public static IEnumerable<string> Paths => Methods.Keys;

    public static MethodDescriptor? Find(string path) => Methods.GetValueOrDefault(path);

    private static FrozenDictionary<string, MethodDescriptor> Read()
    {
        var found = new Dictionary<string, MethodDescriptor>(StringComparer.Ordinal);
        FileDescriptor[] files =
        [
            RpcReflection.Descriptor, V3LockReflection.Descriptor, V3ElectionReflection.Descriptor, HistoryReflection.Descriptor, RestoreReflection.Descriptor,
            UsageReflection.Descriptor,
        ];
        foreach (MethodDescriptor method in files.SelectMany(f => f.Services).SelectMany(s => s.Methods))
        {
            if (method.GetOptions()?.GetExtension(AnnotationsExtensions.Http) is { } rule)
            {
                found.Add(rule.Post, method);
                foreach (HttpRule other in rule.AdditionalBindings)
                    found.Add(other.Post, method);
            }
        }

        return found.ToFrozenDictionary(StringComparer.Ordinal);
    }
}
