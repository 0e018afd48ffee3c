using Etcd.Server.Admission;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;

namespace Etcd.Server.Node;

/// <summary>Implements <see cref="IAlarms"/> on the node.</summary>
/// <param name="node">The node.</param>
/// <param name="self">This member.</param>
/// <param name="board">The alarms, as the state machine knows them.</param>
/// <param name="quota">This member's quota.</param>
/// <param name="refusalRecorder">Counts the refused writes.</param>
internal sealed class MemberAlarms(MemberNode node, MemberId self, AlarmStore board, SpaceQuota quota, RefusalRecorder refusalRecorder) : IAlarms
{
    /// <inheritdoc/>
    public IReadOnlyList<RaisedAlarm> Raised => board.Raised;

    /// <inheritdoc/>
    public long QuotaBytes => quota.Bytes;

    /// <inheritdoc/>
    public bool HasRoomFor(in PutRequestView put) => quota.HasSpaceFor(put);

    /// <inheritdoc/>
    public bool HasRoomFor(TxnRequestTree txn, int requestBytes) => quota.HasSpaceFor(txn, requestBytes);

    /// <inheritdoc/>
    public bool HasRoomFor(long bytes) => quota.HasSpaceFor(bytes);

    /// <inheritdoc/>
    public bool HasRoomForLease => quota.HasSpaceFor(WriteCost.LeaseGrant);

    /// <inheritdoc/>
    public async Task<ApplyOutcome> RefuseAsync()
    {
        // etcd proposes the alarm again for every refused request; skip that, because it would only use up more space for the log.
        if (!board.Contains(new RaisedAlarm(self, AlarmKind.NoSpace)))
            await node.RaiseNoSpaceAsync();

        throw refusalRecorder.Refuse(quota.IsIndexFull ? Refusal.State : Refusal.Quota, "write").ToException();
    }
}
