namespace Etcd.Bench.Profile.Bare.Cluster;

/// <summary>Orders the puts and sends them to both followers. Like etcd, it tells both at once what is committed: their watchers must not wait for a heartbeat.</summary>
internal sealed class BareLeader : BareReplica
{
    // etcd's default.
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromMilliseconds(100);

    private readonly BareLink[] _followers;
    private readonly int[] _syncedByFollowers = new int[2];

    public BareLeader(string folder, BareLink first, BareLink second)
        : base(folder)
    {
        _followers = [first, second];
        first.Start((kind, index, put) => Receive(0, kind, index, put));
        second.Start((kind, index, put) => Receive(1, kind, index, put));
        new Thread(SendHeartbeats) { Name = "bare-tick", IsBackground = true }.Start();
    }

    /// <inheritdoc/>
    protected override void Propose(BarePut put) => Replicate(put, proposer: null);

    /// <inheritdoc/>
    protected override void TellSynced() => Commit();

    private void Replicate(BarePut put, BareLink? proposer)
    {
        lock (Gate)
        {
            foreach (BareLink follower in _followers)
                follower.Send(follower == proposer ? BareMessage.OwnEntry : BareMessage.Entry, put: put.Request);

            Append(put, isAwaited: proposer is null);
        }
    }

    private void Receive(int follower, BareMessage kind, int index, byte[] put)
    {
        if (kind == BareMessage.Proposal)
        {
            Replicate(new BarePut(put), _followers[follower]);
        }
        else if (kind == BareMessage.Synced)
        {
            lock (Gate)
            {
                _syncedByFollowers[follower] = index;
                Commit();
            }

            StoreCommitted();
        }
    }

    private void Commit()
    {
        // The middle one of three.
        (int one, int other) = (_syncedByFollowers[0], _syncedByFollowers[1]);
        int ofMajority = Math.Clamp(Synced, Math.Min(one, other), Math.Max(one, other));
        if (ofMajority > Committed)
        {
            Committed = ofMajority;
            SendToBoth(BareMessage.Commit);
        }
    }

    private void SendHeartbeats()
    {
        while (true)
        {
            Thread.Sleep(HeartbeatInterval);
            lock (Gate)
                SendToBoth(BareMessage.Heartbeat);
        }
    }

    private void SendToBoth(BareMessage kind)
    {
        foreach (BareLink follower in _followers)
            follower.Send(kind, Committed);
    }
}
