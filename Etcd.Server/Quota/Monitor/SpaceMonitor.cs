using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Quota.Monitor;

/// <summary>
/// Monitors the store's size: measures it every second and warns at 80 % of the quota. With --quota-auto-disarm, it also clears this
/// member's NOSPACE alarm once usage has been below 80 % for ten checks in a row, and with it those of removed members, which cannot do
/// that themselves. The timer calls <see cref="Tick"/>, one call at a time; everything else is thread-safe.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="self">This member.</param>
/// <param name="cluster">The members.</param>
/// <param name="alarms">The alarms.</param>
/// <param name="quota">The quota.</param>
/// <param name="disarms">Whether it clears alarms.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
internal sealed class SpaceMonitor(
    MemberNode node, MemberId self, ClusterState cluster, AlarmStore alarms, SpaceQuota quota, bool disarms, TimeProvider clock, ILogger log)
{
    // Below this share, the warning is armed again.
    private const double RelaxedShare = 0.75;

    private const int LooksBeforeDisarm = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private long? _checkedAt;
    private int _looksWithRoom;
    private bool _warned;
    private bool _warnedOfIndex;
    private int _disarming;

    /// <summary>
    /// With a reserve, the alarm is disarmed as soon as half of the reserve is free, because it keeps the store from filling up again.
    /// </summary>
    public SpaceReserve? Reserve { get; init; }

    /// <summary>Call once per heartbeat interval.</summary>
    public void Tick()
    {
        // A flood could use up a small reserve within a second, so measure at every tick.
        if (Reserve is { IsOn: true })
        {
            quota.Measure();
            Reserve.Tick();
        }

        long now = clock.GetTimestamp();
        if (_checkedAt is { } before && clock.GetElapsedTime(before, now) < Interval)
            return;

        _checkedAt = now;
        quota.Measure();
        Warn();
        WarnOfIndex();
        Disarm();
    }

    private void Warn()
    {
        if (quota.IsNearlyFull && !_warned)
        {
            _warned = true;
            QuotaLogMessages.NearlyFull(log, self.ToString(), quota.UsedBytes, quota.Bytes, (int)(quota.UsedShare * 100));
        }
        else if (quota.UsedShare < RelaxedShare)
        {
            _warned = false;
        }
    }

    private void WarnOfIndex()
    {
        bool warns = quota.IndexShare >= (_warnedOfIndex ? RelaxedShare : SpaceQuota.NearlyFullShare);
        if (warns && !_warnedOfIndex)
            QuotaLogMessages.IndexNearlyFull(log, quota.IndexBytes, quota.IndexBytesMax);

        _warnedOfIndex = warns;
    }

    private void Disarm()
    {
        double shareMax = Reserve is { IsOn: true } ? Math.Max(1 - (Reserve.Share / 2), SpaceQuota.NearlyFullShare) : SpaceQuota.NearlyFullShare;
        bool hasRoom = disarms && Math.Max(quota.UsedShare, quota.IndexShare) < shareMax && alarms.Raised.Any(IsOurs);
        _looksWithRoom = hasRoom ? _looksWithRoom + 1 : 0;
        if (_looksWithRoom >= LooksBeforeDisarm && Interlocked.CompareExchange(ref _disarming, 1, 0) == 0)
        {
            _looksWithRoom = 0;
            QuotaLogMessages.Disarming(log, self.ToString(), quota.UsedBytes, quota.Bytes);
            _ = DisarmAsync();
        }
    }

    private bool IsOurs(RaisedAlarm alarm) =>
        alarm.Kind == AlarmKind.NoSpace && (alarm.Member == self || cluster.Current.Removed.Contains(alarm.Member));

    private async Task DisarmAsync()
    {
        try
        {
            foreach (RaisedAlarm alarm in alarms.Raised.Where(IsOurs))
                await node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.Disarm(alarm)));
        }
        catch (EtcdErrorException e)
        {
            // Retried later: the alarm is still raised.
            QuotaLogMessages.DisarmFailed(log, self.ToString(), e.Error.Text);
        }

        Volatile.Write(ref _disarming, 0);
    }
}
