namespace Etcd.Bench.Profile.Bare.Cluster;

/// <summary>
/// A member of a bare cluster of three. It sends the messages and makes the syncs that our server does for a lone put, and nothing else: the leader is fixed,
/// and no message is sent again. A put is stored once it is committed and durable here.
/// </summary>
internal abstract class BareReplica(string folder) : BareMember(folder)
{
    private readonly Queue<(BarePut Put, bool IsAwaited)> _unstored = [];
    private int _stored;

    /// <summary>
    /// Guards all state, and is held while sending. That cannot deadlock: a follower sends too little to fill a connection, at most a put for each
    /// waiting client, so it always goes on reading.
    /// </summary>
    protected Lock Gate { get; } = new();

    protected int Synced { get; private set; }

    protected int Committed { get; set; }

    protected bool HasStoredAll => _unstored.Count == 0;

    /// <summary>Under <see cref="Gate"/>.</summary>
    /// <param name="put">The next put of the log.</param>
    /// <param name="isAwaited">Whether a client of this member waits for it.</param>
    /// <param name="callerWrites">See <see cref="BareLog.Add"/>.</param>
    protected void Append(BarePut put, bool isAwaited, bool callerWrites = false)
    {
        _unstored.Enqueue((put, isAwaited));
        Log.Add(put, callerWrites);
    }

    /// <summary>Under <see cref="Gate"/>: <see cref="Synced"/> has grown.</summary>
    protected abstract void TellSynced();

    /// <inheritdoc/>
    protected override void OnSynced(List<BarePut> group)
    {
        lock (Gate)
        {
            Synced += group.Count;
            TellSynced();
        }

        StoreCommitted();
    }

    protected void StoreCommitted()
    {
        List<BarePut> awaited = [];
        lock (Gate)
        {
            for (; _stored < Math.Min(Committed, Synced); _stored++)
            {
                (BarePut put, bool isAwaited) = _unstored.Dequeue();
                Store.Put(put.Request);
                if (isAwaited)
                    awaited.Add(put);
            }
        }

        Answer(awaited);
    }
}
