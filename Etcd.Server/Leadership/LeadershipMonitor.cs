using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Leadership;

/// <summary>
/// Monitors the leadership at every tick. It logs changes, and warns if ticks, and with them heartbeats, are late. It ends the
/// streams of clients that require a leader when there has been no leader for three election timeouts, or when the member stalls. The
/// timer calls <see cref="Tick"/>; everything else is thread-safe.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="self">This member.</param>
/// <param name="cluster">Provides the agreed version.</param>
/// <param name="heartbeat">The time between two ticks.</param>
/// <param name="electionTicks">The election timeout in ticks.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The member's logger.</param>
internal sealed class LeadershipMonitor(
    MemberNode node, MemberId self, Membership.ClusterState cluster, TimeSpan heartbeat, int electionTicks, TimeProvider clock, ILogger log) : IDisposable
{
    private const int TimeoutsWithoutLeader = 3;

    private CancellationTokenSource _lost = new();
    private MemberId _leader;
    private Term _ledIn;
    private string? _version;
    private long _lastTick;
    private int _ticksWithoutLeader;
    private bool _isStalled;

    /// <summary>See <see cref="IMemberStatus.LeaderLost"/>.</summary>
    public CancellationToken LeaderLost => Volatile.Read(ref _lost).Token;

    /// <summary>Called once per heartbeat interval.</summary>
    public void Tick()
    {
        LogLateness();
        LogLeader();
        LogVersion();
        _ticksWithoutLeader = node.ReportedLeader.IsNone ? _ticksWithoutLeader + 1 : 0;
        bool wasStalled = _isStalled;
        _isStalled = node.Outage is { IsStall: true };
        if ((_isStalled && !wasStalled) || (_ticksWithoutLeader > 0 && _ticksWithoutLeader % (TimeoutsWithoutLeader * electionTicks) == 0))
        {
            // Not disposed, because another thread may be about to take its token. Cancelled asynchronously, because thousands of streams may end by
            // it and ticks must not wait.
            _ = Interlocked.Exchange(ref _lost, new CancellationTokenSource()).CancelAsync();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _lost.Dispose();

    private void LogLateness()
    {
        long now = clock.GetTimestamp();
        TimeSpan since = clock.GetElapsedTime(_lastTick, now);
        int peers = cluster.Current.Members.Count - 1;
        if (_lastTick != 0 && since > 2 * heartbeat && node.LeadsIn != default && peers > 0)
        {
            node.Metrics.HeartbeatsLate.Add(peers);
            LeadershipLogMessages.HeartbeatLate(log, GoDuration.ToText(heartbeat), GoDuration.ToText(since - heartbeat));
        }

        _lastTick = now;
    }

    private void LogLeader()
    {
        MemberId leader = node.Leader;
        Term led = node.LeadsIn;
        ulong term = node.Term.Value;
        if (led != default && led != _ledIn)
        {
            LeadershipLogMessages.BecameLeader(log, self.ToString(), term);
        }
        else if (led == default && _ledIn != default)
        {
            LeadershipLogMessages.BecameFollower(log, self.ToString(), term);
        }

        if (leader != _leader)
        {
            if (_leader.IsNone)
            {
                LeadershipLogMessages.ElectedLeader(log, self.ToString(), leader.ToString(), term);
            }
            else if (leader.IsNone)
            {
                LeadershipLogMessages.LostLeader(log, self.ToString(), _leader.ToString(), term);
            }
            else
            {
                LeadershipLogMessages.ChangedLeader(log, self.ToString(), _leader.ToString(), leader.ToString(), term);
            }
        }

        _leader = leader;
        _ledIn = led;
    }

    private void LogVersion()
    {
        string? version = cluster.Current.Version;
        if (version is null || version == _version)
            return;

        string clusterId = cluster.ClusterId.ToString("x", System.Globalization.CultureInfo.InvariantCulture);
        if (_version is null)
        {
            MembershipLogMessages.ClusterVersionSet(log, clusterId, version);
        }
        else
        {
            MembershipLogMessages.ClusterVersionUpdated(log, clusterId, _version, version);
        }

        _version = version;
    }
}
