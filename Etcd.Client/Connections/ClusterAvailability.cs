using Etcd.Protocol.Errors;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Logs when the cluster becomes unavailable and when it is available again: one line each, however many calls and streams notice it. Safe for
/// concurrent use.
/// </summary>
internal sealed class ClusterAvailability(ILogger log)
{
    private const int Available = 0;
    private const int Unreachable = 1;
    private const int WithoutLeader = 2;

    private int _state;
    private volatile EtcdException? _reason;

    /// <summary>Why the cluster is unavailable; null unless it is known to be.</summary>
    public EtcdException? Outage => Volatile.Read(ref _state) == Available ? null : _reason;

    /// <summary>Notes that no endpoint works.</summary>
    public void Lost(EtcdException reason)
    {
        _reason = reason;
        int state = reason.ErrorId is EtcdErrorId.NoLeader or EtcdErrorId.MemberStalled ? WithoutLeader : Unreachable;
        if (Interlocked.CompareExchange(ref _state, state, Available) == Available)
            ClientLog.ClusterLost(log, reason.Message);
    }

    /// <summary>
    /// Records a response. A stalled or leaderless member still serves some calls, so an outage of that kind ends only with a
    /// response that proves that there is a leader.
    /// </summary>
    public void Responded(Endpoint endpoint, bool hasLeader)
    {
        int state = Volatile.Read(ref _state);
        if (state == Available || (state == WithoutLeader && !hasLeader))
            return;
        if (Interlocked.CompareExchange(ref _state, Available, state) == state)
            ClientLog.ClusterBack(log, endpoint.Address.Text);
    }
}
