using Etcd.Server.Primitives;
using Etcd.Server.Storage.Hashes;
using Etcd.Server.Storage.Revisions;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage.Compaction;

/// <summary>
/// One compaction, in small steps: first wait until all reads from before the mark have ended, because they may need what will be dropped; then
/// hash the history, because etcd's hash of a compaction covers what it drops; then drop versions. Writer thread only.
/// <para>The log shows which keys have something to drop. A version dies by a later write, so each such key has a record after the previous
/// compaction and up to this one, or a tombstone exactly at the previous compaction, which that one had to keep.</para>
/// </summary>
/// <param name="state">The state.</param>
/// <param name="remover">Drops the versions.</param>
/// <param name="revision">The revision that is compacted to.</param>
/// <param name="previous">The previous compaction.</param>
internal sealed class CompactionRun(WorkingState state, VersionRemover remover, long revision, long previous)
{
    private const int HashBytesPerStep = 256 * 1024;
    private const int DropRecordsPerStep = 256;

    private Phase _phase = Phase.Mark;
    private long _graceEpoch;
    private HistoryHasher _hasher;
    private Revision _next;
    private uint _unfinishedKey;

    private enum Phase
    {
        Mark,
        Wait,
        Hash,
        Drop,
        Finished,
    }

    /// <summary>Receives the hash of the history; null if part of the history may be gone.</summary>
    public CompactionHashes? Hashes { get; init; }

    public long Revision => revision;

    public bool IsFinished => _phase == Phase.Finished;

    public StoreWork RunOnce()
    {
        switch (_phase)
        {
            case Phase.Mark:
                Mark();
                return StoreWork.Worked;
            case Phase.Wait:
                return Wait();
            case Phase.Hash:
                Hash();
                return StoreWork.Worked;
            default:
                Drop();
                state.Publish();

                // Writes do this too, but there may be none: a full store refuses them.
                state.Index.Collect();
                return StoreWork.Worked;
        }
    }

    // If the compaction was the batch's only command, its mark may not be published yet.
    private void Mark()
    {
        state.Publish();
        _graceEpoch = state.Index.Epochs.GraceEpoch;
        _phase = Phase.Wait;
    }

    private StoreWork Wait()
    {
        bool moved = state.Index.Collect();
        if (!state.Index.Epochs.HasReached(_graceEpoch))
            return moved ? StoreWork.Worked : StoreWork.Waiting;

        _hasher = new HistoryHasher(state.Index, previous, revision, tombstonesKept: true);
        _phase = Phase.Hash;
        return StoreWork.Worked;
    }

    // Each step starts a new walk, because the segments may have been replaced in between.
    private void Hash()
    {
        var walker = new LogWalker(state.Log.Segments, _next);
        for (int bytes = 0; bytes < HashBytesPerStep;)
        {
            if (!walker.TryNext(revision, out LogRecord record))
            {
                Hashes?.Add(new HistoryHash(_hasher.Value, previous, revision));
                _next = new Revision(Math.Max(0, previous), 0);
                _phase = Phase.Drop;
                return;
            }

            _hasher.Add(record);
            _next = Behind(record);
            bytes += record.Length + 64;
        }
    }

    private void Drop()
    {
        if (_unfinishedKey != 0)
        {
            if (!remover.DropVersionsOf(_unfinishedKey, revision))
                _unfinishedKey = 0;

            return;
        }

        var walker = new LogWalker(state.Log.Segments, _next);
        for (int records = 0; records < DropRecordsPerStep; records++)
        {
            if (!walker.TryNext(revision, out LogRecord record))
            {
                _phase = Phase.Finished;
                return;
            }

            _next = Behind(record);
            if (record.IsDead || !remover.DropVersionsOf(record.Key, revision))
                continue;

            _unfinishedKey = record.Key;
            return;
        }
    }

    private static Revision Behind(in LogRecord record) => record.Revision with { Sub = record.Revision.Sub + 1 };
}
