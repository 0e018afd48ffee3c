using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Replaces the whole state: by the leader's snapshot, which raft has put into the queue, or, to repair a corrupt store, by another
/// member's state that this member has requested. A repair does not touch the log: its state stands at an index whose entry this
/// member has committed or will commit, and the later entries follow. Only for the thread inside <see cref="ApplyLoop"/>.
/// </summary>
internal sealed class StateInstaller(NodeSharedState shared)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly CommittedQueue _committed = shared.Committed;
    private readonly ApplyProgress _progress = shared.Progress;
    private readonly PendingReplacement _replacement = shared.Replacement;
    private readonly InstallRetry _retry = shared.InstallRetry;

    /// <summary>Installs the leader's snapshot if it is next in the queue.</summary>
    /// <returns>Whether it was installed.</returns>
    public bool InstallSnapshot()
    {
        if (!_committed.TryPeekSnapshot(out Snapshot? snapshot) || _retry.IsWaiting)
            return false;

        Invariant.Check(snapshot.Index > _progress.Applied, "a snapshot brings what is not applied yet");
        shared.Metrics.SnapshotsBeingApplied.Add();
        _dependencies.Events.OnSnapshotInstalling(snapshot, _progress.Applied);
        try
        {
            using Stream content = _dependencies.Snapshots.OpenDatabase(snapshot.Index);
            _dependencies.State.Install(content, snapshot.Index, snapshot.Term);
        }
        catch (FileSystemException e) when (e.Error == FileSystemError.NoSpace)
        {
            // The received snapshot is durable and the state unchanged: retry when there is space.
            _retry.Begin();
            return false;
        }
        finally
        {
            shared.Metrics.SnapshotsBeingApplied.Add(-1);
        }

        _committed.Take();
        Installed(snapshot.Index, snapshot.Term, isReceived: true);
        _dependencies.Events.OnSnapshotInstalled(snapshot);
        return true;
    }

    /// <summary>Installs the pending replacement once its index is reached.</summary>
    /// <returns>Whether there was one.</returns>
    public bool ReplaceState()
    {
        if (!_replacement.IsDue || _replacement.Take() is not { } replacement)
            return false;

        // A snapshot of the leader, or entries that were not held back, have overtaken it.
        if (replacement.Index < _progress.DoneThrough || !replacement.TryBegin())
        {
            replacement.Cancel();
            return true;
        }

        bool isInstalled = false;
        try
        {
            using (Stream content = replacement.Open())
                _dependencies.State.Install(content, replacement.Index, replacement.Term);

            isInstalled = true;
            _committed.Release();
            Installed(replacement.Index, replacement.Term, isReceived: false);
            replacement.Complete();
        }
        catch (Exception e) when (!isInstalled && e is InvalidDataException or IOException)
        {
            // The state is unchanged: another replacement can be requested.
            replacement.Fail(e);
        }
        catch (Exception e)
        {
            // The state is now unknown, so the node ends; the waiter for the replacement must not hang.
            replacement.Fail(new IOException("the state could not be installed", e));
            throw;
        }

        return true;
    }

    private void Installed(LogIndex index, Term term, bool isReceived)
    {
        _progress.MarkRepaired();
        _retry.End();
        shared.Maintenance.Update();
        if (isReceived)
        {
            // Older snapshots may be deleted. A requested state is not kept as a file; the store's next checkpoint contains it.
            shared.Reports.Add(new ApplyNotification(index, null, null));
        }

        _progress.MarkMissed(index);
        _progress.Advance(index, term);
        shared.Waiters.Release(index);
    }
}
