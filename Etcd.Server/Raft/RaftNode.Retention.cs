using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <content>
/// Which applied entries stay in memory. Besides the newest ones, a leader retains all that follow a snapshot, until its receiver has
/// caught up. Otherwise a transfer under load would end behind the log, and another one would follow.
/// </content>
internal sealed partial class RaftNode
{
    // A follower that acknowledges nothing for so many election timeouts after its snapshot is not worth the memory.
    private const int CatchUpIdleTimeoutsMax = 60;

    // Dropping visits each entry, and heartbeats wait meanwhile. Ticks drop the rest of a long backlog.
    private const ulong TrimEntriesMax = 64 * 1024;

    private void TrimLog()
    {
        ulong newest = _members.Count > 1 ? (ulong)_options.CatchUpEntries : 0;
        var through = new LogIndex(_log.Applied.Value - Math.Min(newest, _log.Applied.Value));
        for (int i = 0; i < _members.Count; i++)
        {
            // Once the byte limit has cut into its entries, the rest is of no use to the follower.
            if (_members[i].CatchesUpAfter is { } needed && needed >= _log.Forgotten && needed < through)
                through = needed;
        }

        _log.Forget(new LogIndex(Math.Min(through.Value, _log.Forgotten.Value + TrimEntriesMax)));
        _log.LimitRetained(_options.CatchUpBytesMax);
    }

    /// <summary>Called once per election timeout.</summary>
    private void EndIdleCatchUps()
    {
        for (int i = 0; i < _members.Count; i++)
        {
            // The transport ends a snapshot transfer that makes no progress.
            if (_members[i] is { CatchesUpAfter: not null, State: not ProgressState.Snapshot } member
                && ++member.IdleTimeouts > CatchUpIdleTimeoutsMax)
            {
                member.EndCatchUp();
            }
        }
    }
}
