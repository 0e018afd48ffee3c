namespace Etcd.Client;

/// <summary>
/// A request for a mutex that waits behind another caller of the same session. That caller's release also creates this
/// request's key, at the back of the queue, so a handoff costs one write instead of two.
/// </summary>
/// <param name="sessionKey">The session's key in Go's layout.</param>
/// <param name="waitQueue">The mutex's queue.</param>
internal sealed class Successor(EtcdKey sessionKey, WaitQueue waitQueue)
{
    public WaitQueue WaitQueue => waitQueue;

    /// <summary>The key that the previous caller has created; null if it has not.</summary>
    public WaitQueueKey? Key { get; set; }

    /// <summary>Whether the transaction that created <see cref="Key"/> proved that it is at the front.</summary>
    public bool IsAtFront { get; set; }

    /// <summary>
    /// The name of the key that follows a released one. A transaction cannot delete and put the same key, so two names alternate:
    /// the second has a zero before the lease ID.
    /// </summary>
    public EtcdKey KeyAfter(EtcdKey released) =>
        released == sessionKey ? waitQueue.Folder.Append("0").Append(sessionKey.Memory[waitQueue.Folder.Length..]) : sessionKey;
}
