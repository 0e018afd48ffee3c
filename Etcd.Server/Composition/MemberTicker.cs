using Etcd.Server.Api.Authentication;
using Etcd.Server.Lease;
using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Server.Composition;

/// <summary>A member's periodic work. One thread at a time calls <see cref="Tick"/>, once per heartbeat interval.</summary>
internal sealed class MemberTicker(
    MemberContext context, MemberId self, MemberReplication replication, ClusterServices services, LeaseManager leases, CallerAuth auth)
{
    // How long to wait for connections to other members before the first election is no longer advanced (rafthttp's read timeout).
    private const int AdvanceMilliseconds = 5000;

    // etcd advances the election by the whole timeout but these ticks.
    private const int TicksLeftToWait = 2;

    private int _ticksToAdvance;
    private uint _ticks;
    private int _peersReached;
    private bool _wasLeasePrimary;

    /// <summary>Lets the first election begin early (--initial-election-tick-advance). Call it before the first tick.</summary>
    public void AllowElectionAdvance() => _ticksToAdvance = AdvanceMilliseconds / context.Options.HeartbeatMilliseconds;

    public void Tick()
    {
        replication.Node.Tick();
        // There may be any number of tokens, so they are expired on another thread.
        if (auth.IsEnabled && ++_ticks % context.Settings.Node.StallTicks == 0)
            context.Host.CompletionScheduler.Post(new WorkItem(auth.TokenProvider.RemoveExpired));

        AdvanceElection();
        services.Leadership.Tick();
        services.Maintenance.Tick();
        services.Attributes.Tick();
        services.Versions.Tick();
        bool isLeasePrimary = leases.IsPrimary;
        int reached = replication.Peers.ActivePeers;
        if ((isLeasePrimary && !_wasLeasePrimary) || reached > _peersReached)
        {
            // The version of an unreachable member was unknown, so the cluster version may be lower than necessary.
            services.Versions.Wake();
        }

        if (reached > _peersReached)
            services.Maintenance.OnPeerReached();

        _wasLeasePrimary = isLeasePrimary;
        _peersReached = reached;
    }

    /// <summary>
    /// At startup no leader is known. Once other members are connected, waiting for a whole election timeout is pointless, but an existing
    /// leader gets one heartbeat interval to announce itself.
    /// </summary>
    private void AdvanceElection()
    {
        if (_ticksToAdvance == 0)
            return;

        _ticksToAdvance--;
        int active = replication.Peers.ActivePeers;
        if (!replication.Node.ReportedLeader.IsNone)
        {
            _ticksToAdvance = 0;
        }
        else if (active > 1)
        {
            _ticksToAdvance = 0;
            int ticks = context.Settings.ElectionTicks - TicksLeftToWait;
            MemberLogMessages.ElectionAdvanced(context.Logger, self.ToString(), ticks, context.Settings.ElectionTicks, active);
            for (int i = 0; i < ticks; i++)
                replication.Node.Tick();
        }
    }
}
