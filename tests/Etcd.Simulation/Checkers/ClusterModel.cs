using System.Collections.Immutable;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;

namespace Etcd.Simulation.Checkers;

/// <summary>
/// The whole replicated state but the members: keys, leases, users and alarms. A command is refused by the alarms first, then by the rights of its
/// user, and then by the keys and leases.
/// </summary>
internal sealed class ClusterModel
{
    public KvModel Keys { get; } = new();

    public PermissionsModel Rights { get; private set; } = new();

    /// <summary>The members whose NOSPACE alarm is raised.</summary>
    public ImmutableSortedSet<ulong> Full { get; private set; } = [];

    /// <summary>The members that have told that they cannot repair their data; while there are any, keys and leases do not change.</summary>
    public ImmutableSortedSet<ulong> Corrupt { get; private set; } = [];

    /// <summary>Whether the simulation damages data; if not, no member may find any.</summary>
    public bool HasDamage { get; init; }

    public ModelOutcome Apply(InternalRaftRequest command)
    {
        EtcdError? refusal = Corrupt.Count > 0 && ChangesKeysOrLeases(command) ? EtcdErrors.Corrupt
            : Full.Count > 0 && TakesSpace(command) ? EtcdErrors.NoSpace
            : Refuse(command);
        if (refusal is not null)
            return new ModelOutcome(Keys.Revision, null, refusal);

        if (command.Alarm is { } alarm)
        {
            Apply(alarm);
        }
        else if (Rights.Apply(command, out EtcdError? error) is { } next)
        {
            Rights = next;
            return new ModelOutcome(Keys.Revision, null, error);
        }

        return Keys.Apply(command);
    }

    private static bool ChangesKeysOrLeases(InternalRaftRequest command) =>
        command.Put is not null || command.DeleteRange is not null || command.Txn is not null
        || command.Compaction is not null || command.LeaseGrant is not null || command.LeaseRevoke is not null;

    private static bool TakesSpace(InternalRaftRequest command) =>
        command.Put is not null || command.LeaseGrant is not null
        || (command.Txn is { } txn && txn.Success.Concat(txn.Failure).Any(static op => op.RequestPut is not null));

    private void Apply(AlarmRequest alarm)
    {
        bool isRaised = alarm.Action == AlarmRequest.Types.AlarmAction.Activate;
        if (alarm.Alarm == AlarmType.Corrupt)
        {
            if (isRaised && !HasDamage)
                throw new SimulationFailure("corrupt", $"member {alarm.MemberID:x} has other data than the others, or damaged data");

            Corrupt = isRaised ? Corrupt.Add(alarm.MemberID) : Corrupt.Remove(alarm.MemberID);
        }
        else if (alarm.Alarm == AlarmType.Nospace)
        {
            Full = isRaised ? Full.Add(alarm.MemberID) : Full.Remove(alarm.MemberID);
        }
    }

    private EtcdError? Refuse(InternalRaftRequest command)
    {
        if (!Rights.IsEnabled)
            return null;

        var caller = new ModelCaller(command.Header?.Username ?? "", command.Header?.AuthRevision ?? 0);
        return command switch
        {
            _ when (command.Put ?? command.DeleteRange ?? (IMessage)command.Txn) is { } write => Rights.Refuse(caller, write, lease => RefuseLease(caller, lease)),
            { LeaseRevoke: { } revoke } => RefuseLease(caller, revoke.ID),
            { Authenticate: not null } => null,
            _ => Rights.Apply(command, out _) is null ? null : Rights.RefuseAdmin(caller),
        };
    }

    /// <summary>A user who may attach keys to a lease can also end it, and with it all its keys.</summary>
    private EtcdError? RefuseLease(ModelCaller caller, long lease) =>
        lease == 0 || Rights.RefuseAdmin(caller) is null
            ? null
            : Keys.KeysOf(lease).Select(key => Rights.Refuse(caller, writes: true, key, "")).FirstOrDefault(static refusal => refusal is not null);
}
