using System.Buffers;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace Etcd.Bench.Profile.Bare;

/// <summary>Put and Range for the gRPC library, on the bytes of the messages. Nothing is checked or counted. A range answers with the bytes of its key's put.</summary>
internal sealed class BareKv(BareMember member) : IServiceMethodProvider<BareKv>
{
    private static readonly Marshaller<byte[]> Bytes = new(Write, static payload => payload.PayloadAsReadOnlySequence().ToArray());

    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<BareKv> context)
    {
        context.AddUnaryMethod(Method("Put"), [], (_, put, _) => member.PutAsync(put));
        context.AddUnaryMethod(Method("Range"), [], (_, range, _) => Task.FromResult(member.Store.Read(range)));
    }

    private static Method<byte[], byte[]> Method(string name) => new(MethodType.Unary, "etcdserverpb.KV", name, Bytes, Bytes);

    private static void Write(byte[] message, SerializationContext to)
    {
        to.SetPayloadLength(message.Length);
        to.GetBufferWriter().Write(message);
        to.Complete();
    }
}
