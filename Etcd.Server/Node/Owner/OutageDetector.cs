using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Decides whether this member can serve, and publishes <see cref="NodeStatus.Outage"/>. Only the absence of any progress counts, so a
/// slow member keeps serving. Time is counted in ticks: a process that was paused does not blame its disk. Only for the thread inside
/// <see cref="RaftOwner"/>.
/// </summary>
internal sealed class OutageDetector(NodeSharedState shared, SlowDiskDetector pace, ReadIndexBatcher reads)
{
    // In units of NodeOptions.StallTicks. Longer than an election with a split vote, or an expensive transaction.
    private const int StallThreshold = 3;

    // The clients of a sole voter have nowhere else to go, so they wait for as long as a request may take.
    private const int SoleVoterStallThreshold = 7;

    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly IRaft _raft = shared.Dependencies.Raft;
    private LogIndex _applied;
    private long _ticksWithoutWrite;
    private long _ticksOfLastWrite;
    private long _ticksWithoutApply;
    private long _ticksBehind;
    private long _ticksWithoutLeader;
    private long _began;

    /// <summary>The log thread has completed a job.</summary>
    public void OnWritten(bool hasSynced)
    {
        _ticksOfLastWrite = hasSynced ? _ticksWithoutWrite : _ticksOfLastWrite;
        _ticksWithoutWrite = 0;
    }

    /// <summary>Call once per heartbeat interval.</summary>
    public void Tick()
    {
        NoteProgress();
        bool canApply = _applied < _raft.Committed && _applied < _raft.DurableIndex;
        bool isBehind = _raft.Committed < reads.HighestIndex || _dependencies.Peers.IsReceivingSnapshotFrom(_raft.Leader);
        // A member with a corrupt store has its own error, and must be able to raise its alarm.
        bool isWhole = !shared.Progress.IsCorrupt;
        _ticksWithoutWrite = shared.Log is { IsWriting: true, IsSuspended: false } ? _ticksWithoutWrite + 1 : 0;
        // Assume that an idle log has recovered, because a member that refuses calls may see no further write.
        if (!shared.Log.IsWriting && shared.Status.Outage == Outage.Disk)
            _ticksOfLastWrite = Math.Min(_ticksOfLastWrite, _dependencies.Options.StallTicks);

        _ticksWithoutApply = isWhole && canApply ? _ticksWithoutApply + 1 : 0;
        _ticksBehind = isWhole && isBehind ? _ticksBehind + 1 : 0;
        // A member may have to replay its log before it can campaign.
        bool lacksLeader = _raft.Leader.IsNone && !shared.Status.ReportsLastLeader && _applied >= shared.RecoveredThrough;
        _ticksWithoutLeader = lacksLeader ? _ticksWithoutLeader + 1 : 0;
        Publish(Diagnose());
    }

    /// <summary>Ends an outage without waiting for the next tick. Call after each step of raft.</summary>
    public void Observe()
    {
        if (shared.Status.Outage is null)
            return;

        NoteProgress();
        Publish(Diagnose());
    }

    private void NoteProgress()
    {
        if (shared.Progress.DoneThrough is var applied && applied != _applied)
            (_applied, _ticksWithoutApply, _ticksBehind) = (applied, 0, 0);

        if (!_raft.Leader.IsNone)
            _ticksWithoutLeader = 0;
    }

    private Outage? Diagnose()
    {
        int unit = _dependencies.Options.StallTicks;
        int limit = unit * (shared.Status.ReadsAreLocal ? SoleVoterStallThreshold : StallThreshold);
        return shared.Log.IsSuspended ? Outage.DataDirectory
            : _ticksWithoutApply > limit ? Outage.Apply
            : IsDiskStalled(unit, limit) ? Outage.Disk
            : _ticksWithoutLeader > limit ? Outage.NoLeader
            : _ticksBehind > limit ? Outage.Behind
            : null;
    }

    /// <summary>The previous write counts too, so that a steadily slow disk does not begin and end an outage with each write.</summary>
    private bool IsDiskStalled(int unit, int limit)
    {
        if (shared.Status.Outage == Outage.Disk)
            return _ticksWithoutWrite > unit || _ticksOfLastWrite > limit;

        // If the disk stops suddenly and the other members are known to be faster, send clients to them sooner.
        return _ticksWithoutWrite > (pace.IsOutpaced && _ticksOfLastWrite <= unit / 2 ? unit : limit);
    }

    private void Publish(Outage? outage)
    {
        Outage? before = shared.Status.Outage;
        if (outage == before)
            return;

        shared.Status.Outage = outage;
        if (before is null)
            _began = _dependencies.Clock.GetTimestamp();

        if (outage is null)
            _dependencies.Events.OnOutageEnded(_dependencies.Clock.GetElapsedTime(_began));
        else
            _dependencies.Events.OnOutage(outage);
    }
}
