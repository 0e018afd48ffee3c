using System.Buffers;
using System.Buffers.Binary;
using Etcd.Server.Primitives;
using Etcd.Server.Watch;

namespace Etcd.Server.Api.Watch;

/// <summary>
/// Writes responses as gRPC messages: a zero byte (not compressed), the length as four bytes, big-endian, and the message.
/// Responses that differ only in the watch id are written in a row, each as four copies, into one buffer that holds as many
/// as fit.
/// </summary>
internal static class WatchFrames
{
    private const int PrefixBytes = 5;

    // Tag and length, and four numbers with their tags.
    private const int HeadBytesMax = 2 + (4 * 11);

    // The prefix, and the watch id with its tag.
    private const int OtherBytesMax = PrefixBytes + 11;

    // The size of a buffer in Kestrel's pool. Anything larger would be allocated and freed each time.
    private const int BufferBytes = 4096;

    /// <summary>Writes responses with their prefixes.</summary>
    /// <returns>The size of the messages without their prefixes.</returns>
    public static long Write(IBufferWriter<byte> output, in WatchQueueEntry share, in WatchHeader header)
    {
        if (share.Single is { } single)
            return WriteSingle(output, single, header);

        if (share.Run!.EncodedFor(share.Count) is not { } events)
            return WriteEach(output, share, header);

        Span<byte> head = stackalloc byte[HeadBytesMax];
        var wire = new BufferedProtoWriter(head);
        WatchBatch.WriteHeader(ref wire, header, share.Revision);
        return WriteShared(output, head[..wire.Written], share.Ids, events);
    }

    private static long WriteSingle(IBufferWriter<byte> output, WatchBatch batch, in WatchHeader header)
    {
        int length = batch.ComputeSize(header);
        WritePrefix(output, length);
        batch.WriteTo(output, header);
        return length;
    }

    private static long WriteEach(IBufferWriter<byte> output, in WatchQueueEntry share, in WatchHeader header)
    {
        long messages = 0;
        for (int i = 0; i < share.Count; i++)
            messages += WriteSingle(output, share.Skip(i).ToBatch(), header);

        return messages;
    }

    private static long WriteShared(IBufferWriter<byte> output, ReadOnlySpan<byte> head, ReadOnlySpan<long> ids, ReadOnlySpan<byte> events)
    {
        int most = OtherBytesMax + head.Length + events.Length;
        bool eventsFit = most <= BufferBytes;
        if (!eventsFit)
            most -= events.Length;

        long messages = 0;
        Span<byte> span = default;
        int at = 0;
        foreach (long id in ids)
        {
            if (span.Length - at < most)
            {
                Advance(output, at);
                span = output.GetSpan(most);
                at = 0;
            }

            int length = head.Length + BufferedProtoWriter.VarintFieldSize((ulong)id) + events.Length;
            at += WriteHead(span[at..], length, head, id);
            messages += length;
            if (eventsFit)
            {
                events.CopyTo(span[at..]);
                at += events.Length;
            }
            else
            {
                Advance(output, at);
                output.Write(events);
                span = default;
                at = 0;
            }
        }

        Advance(output, at);
        return messages;
    }

    private static int WriteHead(Span<byte> target, int length, ReadOnlySpan<byte> head, long id)
    {
        WritePrefix(target, length);
        head.CopyTo(target[PrefixBytes..]);
        int at = PrefixBytes + head.Length;
        var wire = new BufferedProtoWriter(target[at..]);
        wire.VarintUnlessZero(WatchTags.WatchIdTag, (ulong)id);
        return at + wire.Written;
    }

    /// <summary>Writes the prefix of a message; the caller writes the message.</summary>
    public static void WritePrefix(IBufferWriter<byte> output, int length)
    {
        WritePrefix(output.GetSpan(PrefixBytes), length);
        output.Advance(PrefixBytes);
    }

    private static void WritePrefix(Span<byte> target, int length)
    {
        target[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(target[1..], length);
    }

    private static void Advance(IBufferWriter<byte> output, int count)
    {
        if (count > 0)
            output.Advance(count);
    }
}
