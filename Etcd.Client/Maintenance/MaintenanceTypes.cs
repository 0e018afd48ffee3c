namespace Etcd.Client;

/// <summary>The hash of a member's keys.</summary>
/// <param name="Header">The member that responded.</param>
/// <param name="Hash">The hash.</param>
/// <param name="HashRevision">The revision up to which keys are hashed; 0 if the member does not report it (before v3.6).</param>
/// <param name="CompactRevision">The compact revision, from which keys are hashed.</param>
public sealed record EtcdHashKv(EtcdHeader Header, uint Hash, long HashRevision, long CompactRevision);

/// <summary>An alarm of a member.</summary>
/// <param name="MemberId">The member's id; 0 if the alarm names no member, and for any member when disarming.</param>
/// <param name="Type">The kind of alarm.</param>
public readonly record struct EtcdAlarm(ulong MemberId, EtcdAlarmType Type);

/// <summary>The kind of an alarm.</summary>
public enum EtcdAlarmType
{
    /// <summary>No alarm; when disarming, any kind.</summary>
    None,

    /// <summary>The store has exceeded its quota, so the cluster accepts no writes that need more space.</summary>
    NoSpace,

    /// <summary>The member's data differs from the others'.</summary>
    Corrupt,
}

/// <summary>A step of a downgrade.</summary>
public enum EtcdDowngradeAction
{
    /// <summary>Check whether the downgrade is possible.</summary>
    Validate,

    /// <summary>Start preparing the downgrade.</summary>
    Enable,

    /// <summary>Cancel the preparation.</summary>
    Cancel,
}
