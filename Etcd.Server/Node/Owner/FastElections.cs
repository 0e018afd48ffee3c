using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Passes refused connections to raft, reports the fast elections that follow, and limits their rate: each election resets the lease TTLs.
/// Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
/// <remarks>
/// An attempt counts against the limit if the old leader stays or this member wins. A winner that then crashes forgets its count, so only
/// false alarms add up.
/// </remarks>
internal sealed class FastElections(NodeSharedState shared)
{
    private const int Burst = 3;

    // In units of NodeOptions.StallTicks.
    private const int RefillTime = 60;

    private readonly IRaft _raft = shared.Dependencies.Raft;
    private readonly long _ticksPerAttempt = (long)RefillTime * shared.Dependencies.Options.StallTicks;
    private MemberId _suspect;
    private long _ticksOwed;
    private int _graceTicksLeft;

    public void OnRefused(in Message refusal)
    {
        Settle();
        // The others might yield to a stalled member, which cannot lead.
        if (_ticksOwed > (Burst - 1) * _ticksPerAttempt || shared.Status.Outage is { IsStall: true }
            || _raft.Step(refusal) != StepResult.Accepted)
        {
            return;
        }

        (_suspect, _graceTicksLeft) = (refusal.From, shared.Dependencies.Options.StallTicks);
        shared.Status.ReportsLastLeader = true;
        shared.Metrics.FastElections.Add();
        shared.Dependencies.Events.OnFastElection(_suspect);
    }

    /// <summary>Call once per heartbeat interval.</summary>
    public void Tick()
    {
        Settle();
        _ticksOwed = Math.Max(0, _ticksOwed - 1);
        if (_graceTicksLeft > 0 && --_graceTicksLeft == 0)
            shared.Status.ReportsLastLeader = false;
    }

    private void Settle()
    {
        if (_suspect.IsNone || _raft.Leader.IsNone)
            return;

        if (_raft.Leader == _suspect || _raft.Leader == _raft.Id)
            _ticksOwed += _ticksPerAttempt;

        _suspect = MemberId.None;
    }
}
