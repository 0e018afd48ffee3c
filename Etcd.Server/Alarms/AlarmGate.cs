using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Commands.Requests;
using Etcd.Server.Quota;

namespace Etcd.Server.Alarms;

/// <summary>
/// Refuses committed commands while alarms are raised, identically on all members. CORRUPT refuses all changes of
/// keys or leases, except lease checkpoints; NOSPACE refuses everything that needs more space. Apply thread.
/// </summary>
internal sealed class AlarmGate(AlarmStore board)
{
    /// <summary>The error for a refused command; null if it is allowed.</summary>
    public EtcdError? Refuse(in CommandReader command)
    {
        if (board.IsEmpty)
            return null;

        if (board.Has(AlarmKind.Corrupt) && ChangesKeysOrLeases(command.Field))
            return EtcdErrors.Corrupt;

        return board.Has(AlarmKind.NoSpace) && TakesSpace(command) ? EtcdErrors.NoSpace : null;
    }

    private static bool ChangesKeysOrLeases(int field) => field is CommandFields.Put or CommandFields.DeleteRange
        or CommandFields.Txn or CommandFields.Compaction or CommandFields.LeaseGrant or CommandFields.LeaseRevoke;

    private static bool TakesSpace(in CommandReader command) => command.Field switch
    {
        CommandFields.Put or CommandFields.LeaseGrant => true,
        CommandFields.Txn => WriteCost.Txn(TxnRequestTree.Read(command.Payload)) > 0,
        _ => false,
    };
}
