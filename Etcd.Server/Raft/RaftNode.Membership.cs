using Etcd.Server.Primitives;
using Etcd.Server.Raft.Tracker;

namespace Etcd.Server.Raft;

/// <content>Membership changes, one at a time (raft thesis 4.1, 4.2).</content>
internal sealed partial class RaftNode
{
    /// <inheritdoc/>
    public ConfState ApplyConfChange(ConfChange change)
    {
        Invariant.Check(
            _changesToApply.TryDequeue(out LogIndex index), "a configuration change is applied once, for an entry that was handed out");
        // A snapshot that arrived in the meantime already contains this change, and perhaps its reversal.
        if (index > _log.Restored)
        {
            // Probe a new member with the newest entry, so that it gets a message immediately.
            _progressTracker.Apply(change, _log.Last);
            OnConfigurationChanged();
        }

        return _progressTracker.Configuration;
    }

    private void OnConfigurationChanged()
    {
        if (Role != RaftRole.Leader)
            return;

        if (!_progressTracker.IsVoter(Id))
        {
            // The change is committed, so the other members can elect a new leader (raft thesis 4.2.2).
            BecomeFollower(Term, MemberId.None);
            return;
        }

        if (!AdvanceCommit())
        {
            for (int i = 0; i < _progressTracker.Count; i++)
            {
                Progress member = _progressTracker[i];
                if (member.Id != Id)
                {
                    // Do not make a new member wait for the next proposal.
                    SendAppend(member, evenIfEmpty: false);
                }
            }
        }

        AnswerConfirmedReads();
        if (!_progressTracker.IsVoter(TransferTarget))
            TransferTarget = MemberId.None;
    }
}
