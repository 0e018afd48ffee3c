namespace Etcd.Client;

/// <summary>The key of an election candidate, who can change its value by proclaiming. Safe for concurrent use.</summary>
internal sealed class LeaderKey(EtcdSession session, WaitQueueKey key, long modRevision) : ILeaderKey
{
    private readonly SemaphoreSlim _proclaiming = new(1);
    private long _modRevision = modRevision;

    public EtcdKey Key => key.Key;

    public long Revision => key.Revision;

    public EtcdCompare Exists => key.Exists;

    public CancellationToken LostToken => key.LostToken;

    public bool IsLost => key.IsLost;

    public TimeSpan Remaining => session.Remaining;

    public ValueTask DisposeAsync() => key.DisposeAsync();

    public async ValueTask ProclaimAsync(EtcdValue value, CancellationToken cancellationToken)
    {
        await _proclaiming.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            // An earlier, cancelled proclamation may still have been written, or another client may have changed the key: retry on top of that
            // change.
            while (!await TryProclaimAsync(value, cancellationToken).ConfigureAwait(false))
            {
            }
        }
        catch (EtcdLeaseNotFoundException)
        {
            throw key.Lose();
        }
        finally
        {
            _proclaiming.Release();
        }
    }

    /// <returns>False if the key has changed since but still belongs to this leadership.</returns>
    private async ValueTask<bool> TryProclaimAsync(EtcdValue value, CancellationToken cancellation)
    {
        // Conditional on the last change, so that a delayed older write cannot replace a newer one.
        var put = EtcdOp.Put(Key, value, new EtcdPutOptions { Lease = session.LeaseId });
        var own = EtcdOp.Get(Key);
        EtcdTxn transaction = new EtcdTxn().If(EtcdCompare.ModRevision(Key).EqualTo(_modRevision)).Then(put).Else(own);
        EtcdTxnResult result = await key.CommitAsync(transaction, cancellation).ConfigureAwait(false);
        EtcdKeyValue? found = result.Succeeded ? null : result.ResultOf(own).Items.SingleOrDefault();
        if (!result.Succeeded && !key.Matches(found))
            throw key.Lose();
        _modRevision = found?.ModRevision ?? result.Revision;
        return found is null || found.Value == value;
    }
}
