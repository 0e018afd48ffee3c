using Etcd.Server.Io;
using Etcd.Server.Primitives;

namespace Etcd.Server.Wal;

/// <summary>The result of verifying a WAL from its first segment to its end.</summary>
/// <param name="Files">Number of segments.</param>
/// <param name="Last">The last entry that could be read; zero if there is none.</param>
/// <param name="LastTerm">The term of that entry.</param>
/// <param name="IsTorn">Whether the last write was cut off, as by a crash. Nothing of it was acknowledged.</param>
/// <param name="Corruption">The first corruption. What follows it cannot be checked, because each checksum depends on all before it.</param>
internal sealed record WalCheck(int Files, LogIndex Last, Term LastTerm, bool IsTorn, WalException? Corruption)
{
    /// <summary>Reads all records and checks their checksums. Writes nothing.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the segments.</param>
    public static WalCheck Run(IFileSystem files, string directory)
    {
        (LogIndex last, Term lastTerm) = (default, default);
        List<Segment> segments = [];
        try
        {
            List<SegmentName> names = SegmentDirectory.Names(files, directory);
            segments = SegmentDirectory.Open(files, directory, SegmentDirectory.NamesFrom(files, directory, names.Count == 0 ? 0 : names[0].Index), forWriting: false);
            var walReplay = new WalReplay(WalSnapshotMark.Beginning, keepEntries: false);
            ReadOutcome end;
            try
            {
                end = walReplay.ReadAll(new RecordReader(segments));
            }
            finally
            {
                (last, lastTerm) = (walReplay.LastRead, walReplay.LastReadTerm);
            }

            return new WalCheck(segments.Count, last, lastTerm, end == ReadOutcome.Torn, null);
        }
        catch (WalException e)
        {
            return new WalCheck(segments.Count, last, lastTerm, IsTorn: false, e);
        }
        finally
        {
            segments.ForEach(static segment => segment.Dispose());
        }
    }
}
