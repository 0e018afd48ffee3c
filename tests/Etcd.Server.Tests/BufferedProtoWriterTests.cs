using System.Buffers;
using System.IO.Pipelines;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Primitives;
using Google.Protobuf;

namespace Etcd.Server.Tests;

/// <summary>Goal: no byte is lost or written twice, wherever a buffer ends. Method: a pipe with Kestrel's size of blocks, against protobuf's own encoding.</summary>
public sealed class BufferedProtoWriterTests
{
    [Fact]
    public void Fields_of_any_length_are_written_as_protobuf_writes_them()
    {
        byte[] bytes = new byte[9000];
        new Random(1).NextBytes(bytes);
        for (int length = 0; length <= bytes.Length; length++)
        {
            var put = new PutRequest { Key = ByteString.CopyFrom(bytes, 0, length), Value = ByteString.CopyFrom(bytes, 1, 600), Lease = length };
            var pipe = new Pipe();
            var fields = new BufferedProtoWriter(pipe.Writer);

            fields.Raw(new PutRequest { Key = put.Key }.ToByteArray());
            fields.Bytes((2 << 3) | 2, put.Value.Span);
            fields.VarintUnlessZero(3 << 3, (ulong)put.Lease);
            fields.Flush();

            pipe.Writer.Complete();
            Assert.True(pipe.Reader.TryRead(out ReadResult written));
            Assert.True(put.ToByteArray().AsSpan().SequenceEqual(written.Buffer.ToArray()), $"a key of {length} bytes");
            pipe.Reader.Complete();
        }
    }
}
