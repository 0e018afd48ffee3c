using Etcd.Protocol.Wire;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Recognises a batch that is applied so soon that the next write of the log may wait for it. The number of entries alone does not tell: one delete or
/// transaction may take seconds.
/// </summary>
internal static class ShortPuts
{
    // Applying them takes about as long as one sync of a fast disk.
    private const int CountMax = 128;
    private const int BytesMax = 64 * 1024;

    public static bool Are(ReadOnlySpan<Entry> entries)
    {
        if (entries.Length > CountMax)
            return false;

        long bytes = 0;
        foreach (ref readonly Entry entry in entries)
        {
            bytes += entry.Data.Length;
            if (bytes > BytesMax || entry.Type != EntryType.Normal || !IsPlainPut(entry.Data.Span))
                return false;
        }

        return true;
    }

    /// <summary>Whether it is a put that does not ask for the key's previous record, which may be long and on the disk.</summary>
    private static bool IsPlainPut(ReadOnlySpan<byte> command)
    {
        try
        {
            var reader = new ProtoReader(command);
            return reader.ReadTag() == ProtoWriter.Tag(CommandFields.Put, ProtoWireType.LengthDelimited) && !new PutRequestView(reader.ReadBytes()).NeedsPrevious;
        }
        catch (ProtoFormatException)
        {
            // Applying it reports that.
            return false;
        }
    }
}
