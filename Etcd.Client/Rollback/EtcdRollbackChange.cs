namespace Etcd.Client;

/// <summary>A key that differs between now and the time to which keys are rolled back.</summary>
/// <param name="Action">What the rollback does with it.</param>
/// <param name="Then">The key as it was; null if it did not exist.</param>
/// <param name="Now">The key as it is; null if it does not exist.</param>
public sealed record EtcdRollbackChange(EtcdRollbackAction Action, EtcdKeyValue? Then, EtcdKeyValue? Now)
{
    /// <summary>The key.</summary>
    public EtcdKey Key => (Then ?? Now)!.Key;
}

/// <summary>What a rollback does with a key.</summary>
public enum EtcdRollbackAction
{
    /// <summary>Write it as it was.</summary>
    Restore,

    /// <summary>Delete it, because it did not exist.</summary>
    Delete,

    /// <summary>Keep it, because somebody has written it since the rollback began.</summary>
    Keep,

    /// <summary>Leave it as it is, because its lease has ended, or it had one and <see cref="EtcdRollbackOptions.KeepLeases"/> is set.</summary>
    LeaveOut,

    /// <summary>Leave it as it is, because it has a lease now and <see cref="EtcdRollbackOptions.KeepLeases"/> is set.</summary>
    KeepLeased,
}
