using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Membership;

namespace Etcd.Server;

/// <content>What a running member tells the command that recovers a cluster.</content>
internal sealed partial class EtcdMember
{
    private const int ElectionTimeoutsToProveQuorum = 2;

    /// <summary>Reports the quorum, the members, and the applied index with its revision.</summary>
    public async Task<MemberReport> ReportAsync(CancellationToken cancellation)
    {
        if (_node.Applied < _recovered.Log.HardState.Commit && !_node.IsDamaged)
            return new MemberReport(MemberCondition.Starting);

        bool hasQuorum = !_node.Leader.IsNone && await HasQuorumAsync(cancellation);
        string? damage = _node.IsDamaged ? "its store waits for a repair"
            : _machine.Alarms.Contains(new RaisedAlarm(MemberId, AlarmKind.Corrupt)) ? "it has a CORRUPT alarm"
            : null;
        ClusterState.Snapshot cluster = _cluster.Current;
        return new MemberReport(damage is null ? MemberCondition.Running : MemberCondition.Damaged)
        {
            Member = MemberId.Value,
            Cluster = ClusterId,
            HasQuorum = hasQuorum,
            Index = _node.Applied.Value,
            Revision = Revision,
            Members = [.. cluster.Members.Select(static m => new ReportedMember(m.Id.Value, m.Name, m.PeerUrls, m.IsLearner))],
            Removed = [.. cluster.Removed.Select(static id => id.Value)],
            Damage = damage,
        };
    }

    private async Task<bool> HasQuorumAsync(CancellationToken cancellation)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(ElectionTimeoutsToProveQuorum * _options.ElectionMilliseconds), _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellation);
        try
        {
            await _node.ConfirmLeaderAsync(either.Token);
            return true;
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            return false;
        }
    }
}
