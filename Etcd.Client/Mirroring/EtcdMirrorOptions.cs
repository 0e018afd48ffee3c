namespace Etcd.Client;

/// <summary>What a mirror copies, and where to.</summary>
public sealed record EtcdMirrorOptions
{
    /// <summary>The prefix of the keys to copy; empty (the default) for all keys.</summary>
    public EtcdKey Prefix { get; init; }

    /// <summary>The prefix that replaces <see cref="Prefix"/> in the copies; null (the default) for the same one.</summary>
    public EtcdKey? DestinationPrefix { get; init; }

    /// <summary>
    /// The key at the destination that a mirror writes when it starts, and after an unanswered write, so that the unanswered write can no longer take
    /// effect. It stays, with an empty value, so choose one that readers of the copies do not see. Null (the default) for <c>etcd-mirror/</c>
    /// followed by the destination's prefix.
    /// </summary>
    public EtcdKey? FenceKey { get; init; }

    /// <summary>
    /// Whether to keep keys under the destination's prefix that the source does not have when the mirror starts. By default they are deleted, so that
    /// both sides are equal.
    /// </summary>
    public bool KeepOthers { get; init; }

    /// <summary>
    /// The maximum number of keys written per transaction; match the destination's --max-txn-ops. A revision that changed more keys is split. The
    /// default is 128, as in etcd.
    /// </summary>
    public int MaxTxnOps { get; init; } = 128;
}
