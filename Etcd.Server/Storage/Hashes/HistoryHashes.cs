using Etcd.Server.Storage.Index;
using Etcd.Server.Storage.Reads;
using Etcd.Server.Storage.Revisions;

namespace Etcd.Server.Storage.Hashes;

/// <summary>Computes hashes of the history, equal to etcd's for the same history. Any thread.</summary>
internal sealed class HistoryHashes(PublishedState published, CompactionHashes compactions)
{
    /// <summary>
    /// Hashes the history up to a revision. Takes time in proportion to the number of records, and a new compaction waits meanwhile. For a revision
    /// that was compacted to, returns the hash left by that compaction, with the previous compaction's revision.
    /// </summary>
    public ReadStatus HashKv(long revision, bool readsValues, CancellationToken cancellation, out HistoryHash hash, out long currentRevision)
    {
        foreach (HistoryHash stored in compactions.All)
        {
            if (stored.Revision != revision)
                continue;

            hash = stored;
            currentRevision = published.Current.Revision;
            return ReadStatus.Ok;
        }

        using EpochGate.Pin pin = published.Enter(out StoreState state);
        hash = default;
        currentRevision = state.Revision;
        if (revision < 0)
        {
            hash = new HistoryHash(HistoryHasher.OfNothing, state.CompactRevision, revision);
            return ReadStatus.Ok;
        }

        ReadStatus status = RangeExecutor.Resolve(state, revision, out long atMain);
        if (status != ReadStatus.Ok)
            return status;

        var hasher = new HistoryHasher(state.Index, state.CompactRevision, atMain, tombstonesKept: false) { ReadsValues = readsValues };
        var walker = new LogWalker(state.Segments, default);
        for (int at = 0; walker.TryNext(atMain, out LogRecord record); at++)
        {
            if ((at & 255) == 0)
                cancellation.ThrowIfCancellationRequested();

            hasher.Add(record);
        }

        hash = new HistoryHash(hasher.Value, state.CompactRevision, atMain);
        return ReadStatus.Ok;
    }
}
