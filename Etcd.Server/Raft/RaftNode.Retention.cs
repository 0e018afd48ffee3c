using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <content>
/// Decides which applied entries stay in memory. Besides the newest ones, a leader retains all entries after a snapshot until
/// its receiver has caught up. Otherwise, under load, the receiver would be too far behind when the transfer ends, and need
/// another snapshot. Few of the entries that every member already has are kept.
/// </content>
internal sealed partial class RaftNode
{
    // A follower that is silent for so many election timeouts after its snapshot is not worth the memory. Heartbeat responses count:
    // installing a large snapshot takes minutes, and the follower stops accepting entries once too many are unapplied.
    private const int CatchUpIdleTimeoutsMax = 60;

    // A follower's log may catch up during the install and then stall. No message tells when the install ends, so assume this multiple of
    // the transfer time. An overestimate costs nothing while the follower keeps up.
    private const int InstallTimeFactor = 20;

    // Dropping visits each entry, and heartbeats wait meanwhile. Ticks drop the rest of a long backlog.
    private const ulong TrimEntriesMax = 64 * 1024;

    // The leader's last report of ReplicatedToAll. A follower retains the later entries, because it may be the next leader.
    private LogIndex _reportedReplicated;

    private void TrimLog()
    {
        ulong newest = _progressTracker.Count > 1 ? (ulong)_options.CatchUpEntries : 0;
        var through = new LogIndex(_log.Applied.Value - Math.Min(newest, _log.Applied.Value));
        for (int i = 0; i < _progressTracker.Count; i++)
        {
            // Once the byte limit has cut into its entries, the rest is of no use to the follower.
            if (_progressTracker[i].CatchesUpAfter is { } needed && needed >= _log.Forgotten && needed < through)
                through = needed;
        }

        ulong furthest = _log.Forgotten.Value + TrimEntriesMax;
        LogIndex replicated = Role == RaftRole.Leader ? ReplicatedToAll() : _reportedReplicated;
        _log.Forget(new LogIndex(Math.Min(through.Value, furthest)));
        _log.LimitRetained(Limits.ReplicatedBytesMax, new LogIndex(Math.Min(replicated.Value, furthest)));
        _log.LimitRetained(_options.CatchUpBytesMax, _log.Applied);
    }

    /// <summary>The last committed entry that all members, learners included, have acknowledged to this leader.</summary>
    private LogIndex ReplicatedToAll()
    {
        ulong least = _log.Committed.Value;
        for (int i = 0; i < _progressTracker.Count; i++)
            least = Math.Min(least, _progressTracker[i].Match.Value);

        return new LogIndex(least);
    }

    /// <summary>Called once per election timeout.</summary>
    private void EndIdleCatchUps()
    {
        for (int i = 0; i < _progressTracker.Count; i++)
        {
            if (_progressTracker[i] is not { CatchesUpAfter: not null } member)
                continue;

            // The transport ends a snapshot transfer that makes no progress.
            if (member.State == ProgressState.Snapshot)
            {
                member.InstallTimeouts = InstallTimeFactor * member.TransferTimeouts++;
                continue;
            }

            member.InstallTimeouts = Math.Max(0, member.InstallTimeouts - 1);
            if (++member.IdleTimeouts > CatchUpIdleTimeoutsMax)
                member.EndCatchUp();
        }
    }
}
