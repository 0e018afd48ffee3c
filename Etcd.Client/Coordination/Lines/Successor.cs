namespace Etcd.Client;

/// <summary>
/// A request for a mutex that waits behind another caller of the same session. That caller's release also creates this
/// request's key, at the back of the queue, so a handoff costs one write instead of two.
/// </summary>
/// <param name="sessionKey">The session's key in Go's layout.</param>
/// <param name="line">The mutex's queue.</param>
internal sealed class Successor(EtcdKey sessionKey, Line line)
{
    public Line Line => line;

    /// <summary>The key that the previous caller has created; null if it has not.</summary>
    public LineKey? Key { get; set; }

    /// <summary>Whether the transaction that created <see cref="Key"/> proved that it is at the front.</summary>
    public bool IsAtFront { get; set; }

    /// <summary>
    /// The name of the key that follows a released one. A transaction cannot delete and put the same key, so two names alternate:
    /// the second has a zero before the lease ID.
    /// </summary>
    public EtcdKey KeyAfter(EtcdKey released) =>
        released == sessionKey ? line.Folder.Append("0").Append(sessionKey.Memory[line.Folder.Length..]) : sessionKey;
}
