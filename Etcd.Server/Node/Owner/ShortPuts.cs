using Etcd.Server.Commands;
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
            if (bytes > BytesMax || entry.Type != EntryType.Normal || CommandReader.PeekField(entry.Data.Span) != (int)RaftCommandKind.Put)
                return false;
        }

        return true;
    }
}
