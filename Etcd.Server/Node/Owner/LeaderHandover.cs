using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Raft.Quorum;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Transfers leadership away from this member if it is stalled or its disk is much slower than the others'. It does so only if a
/// majority without this member keeps up with the log: otherwise no other leader would do better. Only for the thread inside
/// <see cref="RaftOwner"/>.
/// </summary>
internal sealed class LeaderHandover(NodeSharedState shared, SlowDiskDetector pace)
{
    private const string SlowDisk = "the disk is much slower than those of the other members";

    // In units of NodeOptions.StallTicks. A transfer that fails holds back all writes for an election timeout, so the pause doubles.
    private const int RetryPause = 3;

    // If leading is what slows a member down, leadership must not keep rotating, because each election resets all lease TTLs.
    private const int ApplyPause = 60;
    private const int PauseMax = 600;

    private readonly IRaft _raft = shared.Dependencies.Raft;
    private readonly int _unit = shared.Dependencies.Options.StallTicks;
    private readonly List<MemberProgress> _members = [];
    private LogIndex _committedAtTick;
    private MemberId _lastTarget;
    private Term _lastTerm;
    private long _now;
    private long _ticksOfApplyOutage;
    private long _lastAttempt;
    private int _pause;

    /// <summary>Call once per heartbeat interval, before raft's own tick resets what it knows of the members' activity.</summary>
    public void Tick()
    {
        _now++;
        _ticksOfApplyOutage = shared.Status.Outage == Outage.Apply ? _ticksOfApplyOutage + 1 : 0;
        if (_raft.Role == RaftRole.Leader && _raft.TransferTarget.IsNone && Cause() is { } cause && Successor() is { } target)
        {
            _pause = _raft.Term == _lastTerm ? Math.Min(2 * _pause, PauseMax) : RetryPause;
            (_lastAttempt, _lastTerm, _lastTarget) = (_now, _raft.Term, target);
            shared.Metrics.Handovers.Add();
            shared.Dependencies.Events.OnHandover(target, cause);
            _raft.Step(new Message { Type = MessageType.TransferLeader, From = target });
        }

        _committedAtTick = _raft.Committed;
    }

    private string? Cause()
    {
        bool isRetry = _raft.Term == _lastTerm;
        if (isRetry && !HasPaused(_pause))
            return null;

        Outage? outage = shared.Status.Outage;
        if (outage == Outage.DataDirectory || (outage == Outage.Disk && pace.IsOutpaced))
            return outage.Cause;

        // An entry that is expensive everywhere stalls the others too. They decline the transfer, once they have had time to notice.
        if (_ticksOfApplyOutage > _unit / 2 && (isRetry || HasPaused(ApplyPause)))
            return Outage.Apply.Cause;

        return pace.IsSlow && (isRetry || HasPaused(PauseMax)) ? SlowDisk : null;
    }

    private bool HasPaused(int units) => _lastAttempt == 0 || _now - _lastAttempt >= (long)units * _unit;

    private MemberId? Successor()
    {
        _raft.CopyProgress(_members);
        _members.RemoveAll(m =>
            m.Member == _raft.Id || m.IsLearner || !m.RecentActive || m.State != ProgressState.Replicate || m.Match < _committedAtTick);
        return _members.Count >= Majority.Of(_raft.Configuration.Voters.Count)
            ? _members.MaxBy(m => (_raft.Term != _lastTerm || m.Member != _lastTarget, m.Match.Value)).Member
            : null;
    }
}
