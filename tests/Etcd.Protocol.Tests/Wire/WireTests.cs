using Etcd.Protocol.Wire;
using Etcd.TestKit;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;

namespace Etcd.Protocol.Tests.Wire;

/// <summary>
/// The allocation-free codec against Google.Protobuf: both must write the same bytes, read the same values and refuse
/// the same nonsense.
/// </summary>
public sealed class WireTests
{
    [Fact]
    [Trait("Category", "Random")]
    public void Both_codecs_write_the_same_bytes_and_read_the_same_values() => Seeded.Each(1, seed =>
    {
        var random = new RandomMessages(seed);
        foreach (MessageDescriptor descriptor in ProtocolFiles.Messages())
        {
            for (int i = 0; i < 20; i++)
            {
                IMessage message = random.Next(descriptor);
                byte[] bytes = message.ToByteArray();
                Assert.Equal(Convert.ToHexString(bytes), Convert.ToHexString(DescriptorCodec.Encode(message)));
                Assert.True(message.Equals(DescriptorCodec.Decode(descriptor, bytes)), descriptor.FullName);
            }
        }
    });

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void Random_bytes_are_refused_by_both_or_by_none() => Seeded.EachRandom(1, random =>
    {
        int accepted = 0;
        for (int i = 0; i < 50_000; i++)
            accepted += CheckSameVerdict(NextNonsense(random)) ? 1 : 0;

        // The test would say nothing if one verdict hardly ever came up.
        Assert.InRange(accepted, 500, 49_500);
    });

    [Fact]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public void Every_cut_and_every_changed_byte_gets_the_same_verdict() => Seeded.Each(1, seed =>
    {
        var random = new RandomMessages(seed);
        MessageDescriptor descriptor = Etcdserverpb.TxnRequest.Descriptor;
        for (int i = 0; i < 30; i++)
        {
            byte[] bytes = random.Next(descriptor).ToByteArray();
            for (int at = 0; at < Math.Min(bytes.Length, 300); at++)
            {
                CheckSameVerdict(bytes[..at]);
                byte[] changed = bytes.ToArray();
                changed[at] ^= (byte)(1 << (at % 8));
                CheckSameVerdict(changed);
            }
        }
    });

    public static TheoryData<string, string> Malformed => new()
    {
        { "08", nameof(ProtoFault.Truncated) },
        { "80", nameof(ProtoFault.Truncated) },
        { "0880", nameof(ProtoFault.Truncated) },
        { "0D000000", nameof(ProtoFault.Truncated) },
        { "0900000000000000", nameof(ProtoFault.Truncated) },
        { "0A0200", nameof(ProtoFault.Truncated) },
        { "0AFFFFFFFF07", nameof(ProtoFault.Truncated) },
        { "0B", nameof(ProtoFault.Truncated) },
        { "0B0800", nameof(ProtoFault.Truncated) },
        { "08FFFFFFFFFFFFFFFFFFFF01", nameof(ProtoFault.VarintTooLong) },
        { "08FFFFFFFFFFFFFFFFFF02", nameof(ProtoFault.VarintTooWide) },
        { "888080801000", nameof(ProtoFault.VarintTooWide) },
        { "0A8080808008", nameof(ProtoFault.VarintTooWide) },
        { "0AFFFFFFFFFFFFFFFFFF01", nameof(ProtoFault.VarintTooWide) },
        { "00", nameof(ProtoFault.FieldNumberZero) },
        { "0500000000", nameof(ProtoFault.FieldNumberZero) },
        { "8000", nameof(ProtoFault.FieldNumberZero) },
        { "0E", nameof(ProtoFault.UnknownWireType) },
        { "0F", nameof(ProtoFault.UnknownWireType) },
        { "8601", nameof(ProtoFault.UnknownWireType) },
        { "0C", nameof(ProtoFault.UnmatchedEndGroup) },
        { "0B14", nameof(ProtoFault.UnmatchedEndGroup) },
        { "0B0C0C", nameof(ProtoFault.UnmatchedEndGroup) },
    };

    [Theory]
    [MemberData(nameof(Malformed))]
    public void Malformed_messages_are_refused_with_the_fault(string hex, string fault) =>
        Assert.Equal(fault, FaultOf(Convert.FromHexString(hex)).ToString());

    [Theory]
    [InlineData("")]
    [InlineData("0800")]
    [InlineData("088000")] // a varint may be longer than it needs to be
    [InlineData("880000")] // and so may a tag
    [InlineData("08FFFFFFFFFFFFFFFFFF01")]
    [InlineData("0900000000000000000D00000000")]
    [InlineData("F8FFFFFF0F00")] // the largest field number
    [InlineData("0B0800130A00140C")] // a group in a group
    public void Well_formed_messages_are_accepted(string hex)
    {
        byte[] bytes = Convert.FromHexString(hex);
        Assert.Null(FaultOf(bytes));
        Assert.True(GoogleAccepts(bytes));
    }

    [Theory]
    [InlineData(ProtoReader.GroupDepthMax, true)]
    [InlineData(ProtoReader.GroupDepthMax + 1, false)]
    public void Groups_nest_as_deep_as_in_Google_Protobuf(int depth, bool accepted)
    {
        byte[] bytes = [.. Enumerable.Repeat((byte)0x0b, depth), .. Enumerable.Repeat((byte)0x0c, depth)];
        Assert.Equal(accepted ? null : ProtoFault.TooDeep, FaultOf(bytes));
        Assert.Equal(accepted, GoogleAccepts(bytes));
    }

    [Fact]
    public void The_size_of_a_varint_is_what_it_takes()
    {
        byte[] buffer = new byte[ProtoWriter.VarintSizeMax];
        for (int bits = 0; bits <= 64; bits++)
        {
            ulong edge = bits == 64 ? ulong.MaxValue : 1UL << bits;
            foreach (ulong value in new[] { edge, edge - 1 })
            {
                int written = ProtoWriter.WriteVarint(buffer, value);
                Assert.Equal(CodedOutputStream.ComputeUInt64Size(value), written);
                Assert.Equal(written, ProtoWriter.VarintSize(value));
                Assert.Equal(value, new ProtoReader(buffer.AsSpan(0, written)).ReadVarint());
            }
        }
    }

    [Fact]
    public void Flags_round_trip()
    {
        byte[] buffer = new byte[64];
        int length = ProtoWriter.WriteBoolField(buffer, 3, true);

        var reader = new ProtoReader(buffer.AsSpan(0, length));
        Assert.Equal(ProtoWriter.Tag(3, ProtoWireType.Varint), reader.ReadTag());
        Assert.True(reader.ReadBool());
        Assert.True(reader.IsAtEnd);
        Assert.Equal(0u, reader.ReadTag());
    }

    [Fact]
    public void The_offset_of_a_value_points_at_it()
    {
        byte[] bytes = [0x08, 0x01, 0x12, 0x02, 0xaa, 0xbb];
        var reader = new ProtoReader(bytes);
        reader.Skip(reader.ReadTag());
        reader.ReadTag();
        ReadOnlySpan<byte> value = reader.ReadBytes(out int offset);
        Assert.Equal(bytes[offset..], value.ToArray());
        Assert.Equal([0xaa, 0xbb], value.ToArray());
    }

    [Fact]
    public void A_buffer_that_is_too_short_throws_and_is_not_overrun()
    {
        byte[] buffer = new byte[8];
        Assert.ThrowsAny<ArgumentException>(() => ProtoWriter.WriteBytesField(buffer.AsSpan(0, 4), 1, [1, 2, 3]));
        Assert.Throws<IndexOutOfRangeException>(() => ProtoWriter.WriteVarint(buffer.AsSpan(0, 2), ulong.MaxValue));
        Assert.Equal(new byte[4], buffer[4..]);
    }

    [Fact]
    public void Reading_and_writing_allocate_nothing()
    {
        byte[] message = new RandomMessages(1).Next(Etcdserverpb.PutRequest.Descriptor).ToByteArray();
        byte[] buffer = new byte[64];
        ReadAndWrite(message, buffer);

        // A collection that another test causes adds to the count, so the least of several tries is taken.
        long least = long.MaxValue;
        for (int i = 0; i < 10; i++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            ReadAndWrite(message, buffer);
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        Assert.Equal(0, least);
    }

    private static void ReadAndWrite(byte[] message, byte[] buffer)
    {
        ProtoReader.Validate(message);
        ProtoWriter.WriteVarintField(buffer, 100, ulong.MaxValue);
        ProtoWriter.WriteBytesField(buffer, 1, "key"u8);
    }

    // Returns the common verdict. Google.Protobuf cuts surplus bits of varints off where Go, and so etcd, refuses them.
    private static bool CheckSameVerdict(byte[] bytes)
    {
        ProtoFault? fault = FaultOf(bytes);
        if (fault == ProtoFault.VarintTooWide)
            return false;

        Assert.True(GoogleAccepts(bytes) == fault is null, $"{Convert.ToHexString(bytes)}: {fault?.ToString() ?? "accepted"}");
        return fault is null;
    }

    private static ProtoFault? FaultOf(byte[] bytes)
    {
        try
        {
            ProtoReader.Validate(bytes);
            return null;
        }
        catch (ProtoFormatException exception)
        {
            Assert.InRange(exception.Position, 0, bytes.Length);
            return exception.Fault;
        }
    }

    // Empty knows no field, so all of the message is skipped, as Validate does.
    private static bool GoogleAccepts(byte[] bytes)
    {
        try
        {
            Empty.Parser.ParseFrom(bytes);
            return true;
        }
        catch (InvalidProtocolBufferException)
        {
            return false;
        }
    }

    // Short, and rich in the bytes that tags and lengths are made of, so that both verdicts come up.
    private static byte[] NextNonsense(Random random)
    {
        byte[] bytes = new byte[random.Next(1, 16)];
        for (int i = 0; i < bytes.Length; i++)
        {
            bytes[i] = random.Next(4) switch
            {
                0 => (byte)random.Next(256),
                1 => (byte)random.Next(32),
                2 => (byte)(random.Next(4) == 0 ? 0xff : 0x80),
                _ => (byte)((random.Next(1, 4) << 3) | random.Next(6)),
            };
        }

        return bytes;
    }
}
