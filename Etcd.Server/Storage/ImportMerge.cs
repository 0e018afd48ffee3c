using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage;

/// <summary>
/// Copies keys of a store, unchanged, into the state that is about to replace it, and erases other keys from that state. Writer
/// thread only.
/// <para>The index, and etcd, require that a record is stored under its mod revision. If the imported history has that revision
/// too, as another cluster's history does, the record gets the lowest free sub revision, which clients never see. The result
/// depends only on the two histories, not on how a member has split them into segments.</para>
/// <para>Only the segments that receive a record are rebuilt. If the import is an earlier state of the same history, no segment
/// is: each key is either identical there, or newer than all of it.</para>
/// </summary>
internal sealed class ImportMerge(MvccStore store, StoreImport import)
{
    private readonly List<Revision> _erased = [];
    private bool _isDiskFull;

    /// <summary>Removes a key with all its history from the imported state.</summary>
    public void Erase(ReadOnlySpan<byte> key)
    {
        if (!new IndexReader(import.Index, import.Index.Root).TryFind(key, out uint handle))
            return;

        // Compaction removes only deleted keys. This tombstone never gets a record.
        var tombstone = new Revision(import.Revision + 1, 0);
        import.Index.Delete(key, tombstone, out _, out _);
        _erased.Clear();
        while (import.Index.Compact(handle, tombstone.Main + 1, _erased))
        {
        }

        _erased.Remove(tombstone);
        _erased.ForEach(import.Log.MarkDead);
        import.Index.CollectWhileLoading();
    }

    /// <summary>
    /// Replaces these keys in the imported state with their current versions from the store. Call it once, as the last step.
    /// </summary>
    /// <param name="keys">Keys that exist in the store.</param>
    /// <exception cref="IOException">A record cannot be read. The imported state is unusable then.</exception>
    public void Carry(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        List<Move> moves = Plan(keys);
        import.Log.SealLast();
        LogSegment[] segments = import.Log.Segments;
        Revision last = segments.Length == 0 ? default : segments[^1].Last;
        // Back to front, so that the positions of earlier segments stay valid.
        foreach (IGrouping<int, Move> within in moves.Where(m => m.To < last).GroupBy(m => RevisionLog.IndexOf(segments, m.To)).Reverse())
            import.Log.Splice(within.Key, 1, Build(segments[within.Key], within));

        import.Log.Splice(import.Log.Segments.Length, 0, Build(null, moves.Where(m => m.To > last)));
        // A committed restore must not fail on a full disk. The next checkpoint writes the rest.
        import.StaysInMemory = true;
    }

    private static KeyVersion? Newest(KeyIndex index, ReadOnlySpan<byte> key) =>
        new IndexReader(index, index.Root).TryFind(key, out uint handle) && index.Versions.Newest(handle) is { IsTombstone: false } version
            ? version
            : null;

    private static bool Contains(LogSegment[] segments, Revision revision) =>
        segments.Length > 0 && segments[RevisionLog.IndexOf(segments, revision)].Find(revision) >= 0;

    /// <summary>Indexes the keys that differ under their new revisions.</summary>
    /// <returns>The records to copy, in history order.</returns>
    private List<Move> Plan(IEnumerable<ReadOnlyMemory<byte>> keys)
    {
        var moves = new List<Move>();
        Revision to = default;
        foreach ((ReadOnlyMemory<byte> key, KeyVersion version) in keys.Select(Current).OrderBy(static k => k.Version.Modified))
        {
            if (IsImported(key.Span, version.Modified))
                continue;

            to = new Revision(version.Modified.Main, version.Modified.Main == to.Main ? to.Sub + 1 : 0);
            while (Contains(import.Log.Segments, to))
                to = to with { Sub = to.Sub + 1 };

            Erase(key.Span);
            import.Index.Restore(key.Span, version with { Modified = to }, out uint handle);
            moves.Add(new Move(version.Modified, to, handle));
        }

        return moves;
    }

    private (ReadOnlyMemory<byte> Key, KeyVersion Version) Current(ReadOnlyMemory<byte> key) =>
        (key, Newest(store.Index, key.Span) ?? throw new InvariantException("only keys that exist are carried over"));

    private bool IsImported(ReadOnlySpan<byte> key, Revision current) =>
        Newest(import.Index, key) is { } imported && imported.Modified.Main == current.Main
        && RevisionLog.Read(import.Log.Segments, imported.Modified).Span.SequenceEqual(RevisionLog.Read(store.Log.Segments, current).Span);

    /// <summary>Merges the live records of a segment, if there is one, with records of the store.</summary>
    private RevisionLog Build(LogSegment? segment, IEnumerable<Move> moves)
    {
        var built = new RevisionLog();
        var bytes = new SegmentBytes();
        int at = 0;
        foreach (Move move in moves)
        {
            CopyUpTo(segment?.Seek(move.To) ?? 0);
            built.Append(move.To, RevisionLog.Read(store.Log.Segments, move.From).Span, tombstone: false, move.Key);
            if (built.UnwrittenBytes >= import.UnwrittenBytesMax)
                WriteOut(built);
        }

        CopyUpTo(segment?.Count ?? 0);
        if (segment?.Extent is not null)
            WriteOut(built);

        built.SealLast();
        return built;

        void CopyUpTo(int end)
        {
            for (; at < end; at++)
            {
                if (segment!.Read(at) is { IsDead: false } record)
                    built.Append(record.Revision, record.ReadBytes(bytes), record.IsTombstone, record.Key);
            }
        }
    }

    private void WriteOut(RevisionLog log) => _isDiskFull = _isDiskFull || !FullDisk.Try(() => import.WriteOut(log));

    /// <summary>A record's revision in the store, its revision in the imported state, and its key's handle there.</summary>
    private readonly record struct Move(Revision From, Revision To, uint Key);
}
