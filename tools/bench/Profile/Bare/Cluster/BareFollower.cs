namespace Etcd.Bench.Profile.Bare.Cluster;

/// <summary>Sends its clients' puts to the leader, syncs what the leader sends, and confirms it. As in our server, its reader syncs a lone put itself.</summary>
internal sealed class BareFollower : BareReplica
{
    private readonly BareLink _leader;
    private readonly Queue<BarePut> _proposed = [];

    public BareFollower(string folder, BareLink leader)
        : base(folder)
    {
        _leader = leader;
        leader.Start(Receive);
    }

    /// <inheritdoc/>
    protected override void Propose(BarePut put)
    {
        lock (Gate)
        {
            _proposed.Enqueue(put);
            _leader.Send(BareMessage.Proposal, put: put.Request);
        }
    }

    /// <inheritdoc/>
    protected override void TellSynced() => _leader.Send(BareMessage.Synced, Synced);

    private void Receive(BareMessage kind, int index, byte[] put)
    {
        bool isLone;
        lock (Gate)
        {
            isLone = kind is BareMessage.Entry or BareMessage.OwnEntry && HasStoredAll;
            if (kind == BareMessage.Entry)
                Append(new BarePut(put), isAwaited: false, callerWrites: isLone);
            else if (kind == BareMessage.OwnEntry)
                Append(_proposed.Dequeue(), isAwaited: true, callerWrites: isLone);
            else if (kind == BareMessage.Commit)
                Committed = index;
            else
                _leader.Send(BareMessage.Heartbeat);
        }

        if (isLone)
            Log.WriteGroup();
        else if (kind == BareMessage.Commit)
            StoreCommitted();
    }
}
