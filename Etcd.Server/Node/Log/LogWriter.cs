using System.Runtime.ExceptionServices;
using Etcd.Server.Io;
using Etcd.Server.Node.Owner;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Log;

/// <summary>
/// Writes the log, and the files of received snapshots. The log thread blocks in the log store's sync. The jobs that the
/// owner queues meanwhile form the next group (group commit).
/// <para>There is no delay to let a group grow. Waiting 0.3 ms saves about 12% CPU at medium load, but adds latency.</para>
/// </summary>
internal sealed class LogWriter(NodeSharedState shared, RaftOwner owner)
{
    // Under constant load, report progress after this many entries.
    private const ulong UnreportedEntriesMax = 1000;

    private readonly ILogStore _log = shared.Dependencies.Log;
    private readonly ISnapshotStore _snapshots = shared.Dependencies.Snapshots;
    private readonly IMemberEvents _events = shared.Dependencies.Events;
    private readonly LogQueue _queue = shared.Log;
    private readonly List<AppendJob> _group = [];
    private LogIndex _provenTold;
    private IOException? _failure;

    /// <summary>Runs the owner, writes and syncs the queued jobs as one group, and runs the owner again with the result.</summary>
    /// <returns>Whether there was anything to do.</returns>
    public bool RunOnce()
    {
        if (shared.End.Reason is not null)
            return false;

        try
        {
            _queue.Enter();
            bool any = owner.RunOnce();
            if (_queue.TakeCheck() ? !CheckDirectory() : _queue.IsSuspended)
                return any;

            if (_failure is not null)
                ExceptionDispatchInfo.Throw(_failure);

            if (WriteGroup() || any || DeleteObsoleteSnapshots())
                return true;

            ReportDurableCommit();
            return shared.End.Reason is null && _log.PrepareAhead();
        }
        catch (IOException e) when (!CheckDirectory())
        {
            // The failure stops the member only once a restart would find its data.
            _failure = e;
            return false;
        }
        catch (Exception e)
        {
            // Whatever failed, the state on disk is unknown: nothing may be acknowledged any more.
            owner.Fail(e);
            return false;
        }
        finally
        {
            _queue.Leave();
        }
    }

    /// <inheritdoc cref="MemberNode.EndLog"/>
    public LogIndex End()
    {
        if (shared.End.Failed.IsFaulted || _failure is not null)
            return default;

        ReportDurableCommit();
        return _provenTold;
    }

    private bool CheckDirectory() => !(_queue.IsSuspended = !shared.Dependencies.IsDirectoryInPlace());

    /// <summary>Reports the last entry that is committed and durable, if it has changed.</summary>
    private void ReportDurableCommit()
    {
        LogIndex proven = _queue.DurableCommit;
        if (proven != _provenTold)
        {
            _provenTold = proven;
            _events.OnLogDurable(proven);
        }
    }

    private bool WriteGroup()
    {
        bool mustSync = false;
        long began = shared.Traces.Now;
        while (_queue.TryTake(out AppendJob? job))
        {
            if (!TrySaveSnapshot(job))
            {
                _queue.Postpone(job);
                break;
            }

            _group.Add(job);
            Write(job);
            mustSync |= job.MustSync;
        }

        if (_group.Count == 0)
            return false;

        long written = shared.Traces.Now;
        if (mustSync)
        {
            _log.Sync();
            // Check after the sync, so that a copy that has replaced the directory never lacks an acknowledged write. The group waits
            // until the directory is back.
            if (!CheckDirectory())
                return true;
        }

        long synced = shared.Traces.Now;
        foreach (AppendJob job in _group)
        {
            if (synced != 0)
                Trace(job, began, written, synced);

            _queue.AddWritten(job);
        }

        _group.Clear();
        owner.RunOnce();
        if (_queue.DurableCommit.Value - _provenTold.Value > UnreportedEntriesMax)
            ReportDurableCommit();

        return true;
    }

    /// <summary>Adds a job's timings to its traces. A timestamp is zero if the first traced request came after it.</summary>
    private void Trace(AppendJob job, long began, long written, long synced)
    {
        written = written == 0 ? synced : written;
        shared.Traces.Enter(job.Entries, WriteStage.Log, began == 0 ? written : began);
        shared.Traces.Enter(job.Entries, WriteStage.Sync, written);
        shared.Traces.Enter(job.Entries, WriteStage.Majority, synced);
    }

    /// <summary>
    /// Moves a received snapshot to its final name. If the disk is full, it waits, and so does everything queued after it: none of it was
    /// acknowledged. The next message triggers a retry.
    /// </summary>
    private bool TrySaveSnapshot(AppendJob job)
    {
        try
        {
            if (job.Snapshot is { } snapshot)
                _snapshots.Save(snapshot, job.File!);

            return true;
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
            _events.OnSnapshotDiskFull();
            return false;
        }
    }

    private void Write(AppendJob job)
    {
        if (job.Snapshot is { } snapshot)
        {
            _events.BeforeSnapshotRecord();

            // The record in the log makes the snapshot valid: write it after the snapshot's files and before anything that relies on it.
            _log.SaveSnapshot(snapshot);
            if (job.HardState is { } state && !job.Entries.IsEmpty)
            {
                // Recovery uses a snapshot only if the saved commit index reaches it. Without this state, a torn write between the
                // entries and the state after them would leave entries that follow an invalid snapshot: a gap.
                _log.Append(state with { Commit = snapshot.Index }, []);
            }
        }

        if (job.HardState is not null || !job.Entries.IsEmpty)
            Append(job.HardState, job.Entries);
    }

    /// <summary>
    /// Before each membership change, writes a state that commits everything before it. A change is proposed once the previous one
    /// is applied, so a member that has it knows the previous one to be committed, and must still know that after a torn write
    /// between the change and the state after it. Otherwise, with the configuration from two changes ago, it could be elected by
    /// voters that no other member counts any more (raft thesis 4.1).
    /// </summary>
    private void Append(HardState? state, ReadOnlySpan<Entry> entries)
    {
        int from = 0;
        for (int i = 0; state is { } known && i < entries.Length; i++)
        {
            if (entries[i].Type != EntryType.Normal)
            {
                var before = new LogIndex(entries[i].Index.Value - 1);
                _log.Append(known with { Commit = known.Commit < before ? known.Commit : before }, entries[from..i]);
                from = i;
            }
        }

        _log.Append(state, entries[from..]);
    }

    /// <summary>Deletes obsolete snapshot files when there is nothing to write.</summary>
    private bool DeleteObsoleteSnapshots()
    {
        bool any = false;
        while (_queue.TryTakeUnwanted(out string? file))
        {
            any = true;
            _snapshots.Discard(file);
        }

        LogIndex purgeBefore = _queue.TakePurgeBefore();
        if (purgeBefore != default)
        {
            any = true;
            _snapshots.PurgeBefore(purgeBefore);
        }

        return any;
    }
}
