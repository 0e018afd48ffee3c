using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Reacts when this member sees another leader, or gains or loses the leadership: retries reads that wait for the previous
/// leader, completes transfers, and starts or stops the lease timers. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class LeadershipChanges(NodeSharedState shared, ReadIndexBatcher reads, LeaderTransfers transfers, StateRepair repair)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly IRaft _raft = shared.Dependencies.Raft;
    private readonly ApplyProgress _progress = shared.Progress;
    private MemberId _leaderSeen;
    private Term _ledTerm;
    private LogIndex _termBegan;
    private bool _keepsLeases;

    /// <summary>When a leader was last elected, a timestamp of the injected clock; zero if none was seen.</summary>
    public long LeaderSince { get; private set; }

    /// <summary>Call after each step of raft.</summary>
    public void Check()
    {
        MemberId leader = _raft.Leader;
        if (leader != _leaderSeen)
        {
            _leaderSeen = leader;
            if (!leader.IsNone)
            {
                shared.Metrics.LeaderChanges.Add();
                LeaderSince = _dependencies.Clock.GetTimestamp();
                reads.LeaderChanged();
            }

            transfers.EndReached();
        }

        Term led = _raft.Role == RaftRole.Leader ? _raft.Term : default;
        if (led == _ledTerm)
            return;

        if (_keepsLeases)
        {
            _keepsLeases = false;
            shared.LeaseRole.Set(default);
        }

        _ledTerm = led;
        // The term's first entry exists already, so its index is at most this.
        _termBegan = _raft.LastIndex;
        shared.Status.Publish(_raft);
        if (led != default && !repair.MayHold)
        {
            // Elected during a repair: serving clients has priority.
            repair.GiveUp();
        }

        OnApplied();
    }

    /// <summary>Call when entries were applied.</summary>
    public void OnApplied()
    {
        KeepLeasesIfReady();
        AwaitApplied();
    }

    /// <summary>A sole voter needs no other votes, so it does not wait for the election timeout.</summary>
    public void CampaignIfAlone()
    {
        if (_raft.Role == RaftRole.Follower && _raft.Leader.IsNone && _raft.Applied >= shared.RecoveredThrough
            && _raft.Configuration.Voters is [var only] && only == _raft.Id)
        {
            _raft.Step(new Message { Type = MessageType.Hup, From = _raft.Id });
            Check();
        }
    }

    /// <summary>
    /// Starts the lease timers once the leader has applied all entries of earlier leaders, because only then does it know all
    /// leases. While it cannot apply what it commits, the timers are stopped, as between two leaders. Otherwise it might miss a
    /// grant or renewal and expire a live lease.
    /// </summary>
    private void KeepLeasesIfReady()
    {
        bool keeps = _ledTerm != default && _progress.Applied >= _termBegan && !_progress.IsCorrupt && !shared.Committed.IsHeld;
        if (keeps == _keepsLeases)
            return;

        _keepsLeases = keeps;
        shared.LeaseRole.Set(keeps ? _ledTerm : default);
    }

    private void AwaitApplied()
    {
        if (_ledTerm != default && !_keepsLeases)
        {
            shared.Reports.Await(_termBegan);
        }
        else if (_raft.Applied < shared.RecoveredThrough)
        {
            shared.Reports.Await(shared.RecoveredThrough);
        }
        else
        {
            shared.Reports.AwaitNothing();
        }
    }
}
