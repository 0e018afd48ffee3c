namespace Etcd.Client;

/// <summary>A key whose current state differs from its state at the rollback's target.</summary>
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
    /// <summary>Restore the key's earlier value and lease.</summary>
    Restore,

    /// <summary>Delete the key, because it did not exist at the target.</summary>
    Delete,

    /// <summary>Keep the key, because another client has written it since the rollback began, or since the revision it started from.</summary>
    Keep,

    /// <summary>
    /// Leave the key unchanged, because its earlier lease has ended, or because it had a lease and
    /// <see cref="EtcdRollbackOptions.KeepLeases"/> is set.
    /// </summary>
    LeaveOut,

    /// <summary>Leave the key unchanged, because it has a lease now and <see cref="EtcdRollbackOptions.KeepLeases"/> is set.</summary>
    KeepLeased,
}
