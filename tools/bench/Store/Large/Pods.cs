using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Bench.Store.Large;

/// <summary>Keys and values shaped like Kubernetes' pods. The order of their numbers is unrelated to the order of their keys.</summary>
internal static class Pods
{
    public const int MeanValueBytes = (ValueBytesMin + ValueBytesMax) / 2;

    public static readonly ByteString Prefix = ByteString.CopyFromUtf8("/registry/pods/");
    public static readonly ByteString PrefixEnd = ByteString.CopyFromUtf8("/registry/pods0");

    private const int ValueBytesMin = 2000;
    private const int ValueBytesMax = 20_000;
    private const int Namespaces = 1000;

    /// <summary>Creates a put whose value compresses to a quarter.</summary>
    public static PutRequest Put(int pod)
    {
        byte[] value = new byte[Random.Shared.Next(ValueBytesMin, ValueBytesMax + 1)];
        Random.Shared.NextBytes(value.AsSpan(0, value.Length / 4));

        // Multiplication by an odd number permutes the 32-bit integers, so keys are unique.
        uint hash = unchecked((uint)pod * 2654435761);
        return new PutRequest
        {
            Key = ByteString.CopyFromUtf8($"/registry/pods/namespace-{hash % Namespaces:d4}/deployment-{hash:x8}-{pod:x6}"),
            Value = UnsafeByteOperations.UnsafeWrap(value),
        };
    }
}
