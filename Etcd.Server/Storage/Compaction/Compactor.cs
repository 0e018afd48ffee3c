using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Hashes;
using Etcd.Server.Storage.Writes;

namespace Etcd.Server.Storage.Compaction;

/// <summary>
/// Deletes history. <see cref="Compact"/> only sets the mark: once it is published, reads below the revision are refused.
/// <see cref="RunOnce"/> then does the work in small steps, one compaction after another (<see cref="CompactionRun"/>). Writer thread only,
/// apart from <see cref="DroppedVersions"/> and <see cref="Hashes"/>.
/// </summary>
internal sealed class Compactor(WorkingState state)
{
    private readonly Queue<CompactionRun> _runs = new();
    private readonly VersionRemover _remover = new(state);

    /// <summary>The hashes that compactions have stored. Any thread may read them.</summary>
    public CompactionHashes Hashes { get; } = new();

    /// <summary>The last finished compaction; -1 if there is none.</summary>
    public long FinishedRevision { get; private set; } = -1;

    /// <summary>Number of versions dropped since the start. Any thread.</summary>
    public long DroppedVersions => _remover.Dropped;

    public bool HasWork => _runs.Count > 0;

    /// <summary>Whether a compaction had to wait for the previous one, and the store has had background work ever since.</summary>
    public bool IsBehind { get; private set; }

    public ReadStatus Compact(long revision)
    {
        if (revision <= state.CompactRevision)
            return ReadStatus.Compacted;

        if (revision > state.Revision)
            return ReadStatus.FutureRevision;

        _runs.Enqueue(new CompactionRun(state, _remover, revision, state.CompactRevision) { Hashes = Hashes });
        state.CompactRevision = revision;
        IsBehind |= _runs.Count > 1;
        return ReadStatus.Ok;
    }

    /// <summary>Does the next step of the current compaction.</summary>
    /// <param name="hasFinished">Whether that was its last one.</param>
    public StoreWork RunOnce(out bool hasFinished)
    {
        hasFinished = false;
        CompactionRun run = _runs.Peek();
        try
        {
            StoreWork work = run.RunOnce();
            if (!run.IsFinished)
                return work;
        }
        catch (StoreException)
        {
            // A record to hash is lost; the read has reported it. Compaction resumes in the state that replaces this one.
            return StoreWork.None;
        }

        hasFinished = true;
        FinishedRevision = run.Revision;
        _runs.Dequeue();
        return StoreWork.Worked;
    }

    /// <summary>Call when there is no compaction and no other work that compactions cause.</summary>
    public void HasCaughtUp() => IsBehind = false;

    /// <summary>Continues in a state that has replaced the previous one.</summary>
    /// <param name="finished">Its last finished compaction; -1 if there is none.</param>
    /// <param name="scheduled">Its last requested compaction; -1 if there is none.</param>
    public void Replace(long finished, long scheduled)
    {
        _runs.Clear();
        Hashes.Clear();
        FinishedRevision = finished;
        state.CompactRevision = finished;
        if (scheduled <= finished)
            return;

        _runs.Enqueue(new CompactionRun(state, _remover, scheduled, finished));
        state.CompactRevision = scheduled;
    }
}
