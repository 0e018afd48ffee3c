using Etcd.Protocol.Wire;
using Google.Protobuf.Reflection;

namespace Etcd.Server.Admission.Estimates;

/// <summary>The memory that a protobuf message takes once it is parsed. Two bytes on the wire can become an object. Pure; thread-safe.</summary>
internal static class MessageSize
{
    private const int FieldBytes = 64;
    private const int MessageBytes = 192;
    private const int UnknownFieldBytes = 256;

    // Google.Protobuf refuses deeper messages.
    private const int DepthMax = 100;

    /// <summary>Returns an upper bound for any input. A malformed message is counted up to where a parser would fail.</summary>
    public static long Of(ReadOnlySpan<byte> message, MessageDescriptor type)
    {
        long bytes = 0;
        try
        {
            Add(new ProtoReader(message), type, depth: 0, ref bytes);
        }
        catch (ProtoFormatException)
        {
            // The parser reports the malformed message later.
        }

        return bytes;
    }

    private static void Add(ProtoReader reader, MessageDescriptor type, int depth, ref long bytes)
    {
        for (uint tag = reader.ReadTag(); tag != 0 && depth <= DepthMax; tag = reader.ReadTag())
        {
            FieldDescriptor? field = type.FindFieldByNumber((int)(tag >> 3));
            switch ((ProtoWireType)(tag & 7), field?.FieldType)
            {
                case (ProtoWireType.LengthDelimited, FieldType.Message):
                    bytes += MessageBytes;
                    Add(reader.ReadMessage(), field!.MessageType, depth + 1, ref bytes);
                    break;
                case (ProtoWireType.LengthDelimited, var kind):
                    bytes += (kind is null ? UnknownFieldBytes : FieldBytes) + (reader.ReadBytes().Length * GrowthOf(kind));
                    break;
                case (ProtoWireType.StartGroup, _):
                    // Counted before it is skipped: the parser keeps the fields of a group that never ends, too.
                    bytes += UnknownFieldBytes;
                    Add(reader, Google.Protobuf.WellKnownTypes.Empty.Descriptor, depth + 1, ref bytes);
                    reader.Skip(tag);
                    break;
                case (ProtoWireType.EndGroup, _):
                    return;
                default:
                    bytes += field is null ? UnknownFieldBytes : field.IsRepeated ? FieldBytes : 0;
                    reader.Skip(tag);
                    break;
            }
        }
    }

    // Strings become UTF-16, and packed numbers an array that grows by doubling.
    private static long GrowthOf(FieldType? kind) => kind switch
    {
        null or FieldType.Bytes => 1,
        FieldType.String => 2,
        _ => 24,
    };
}
