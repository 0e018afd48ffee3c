using Etcd.Protocol.Errors;
using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>
/// A session's key in a wait queue. The key is created at most once, however often the create request is lost. It is always
/// removed eventually: immediately, once the cluster is reachable again, or with the session's lease. A create request that got
/// no response may still be applied later, so the client watches for such a key for a while and removes it too. Safe for
/// concurrent use once the key is created and monitored.
/// </summary>
/// <param name="session">The session whose lease the key has.</param>
/// <param name="key">The key.</param>
/// <param name="hold">The local lock that excludes other callers with this session. It is released once the key is gone.</param>
internal sealed class WaitQueueKey(EtcdSession session, EtcdKey key, LocalLocks.Hold? hold) : IHeldKey
{
    // A release waits only this long for the cluster. After that, the removal continues in the background.
    private static readonly TimeSpan FirstRemovalTimeout = TimeSpan.FromSeconds(1);

    // No server holds a request for longer than this.
    private static readonly TimeSpan LateCreateWindow = TimeSpan.FromMinutes(1);

    private readonly EtcdPutOptions _put = new() { Lease = session.LeaseId };
    private readonly LossSignal _loss = new(session.Loss);
    private KeyMonitor? _monitor;
    // The successor's key, which the release of this key has created or may have created.
    private (Successor Caller, WaitQueueKey Key)? _next;

    // Whether a create request got no response, and whether it may still be applied.
    private bool _wasUnknown;
    private bool _mayArriveLate;
    private int _removed;

    public EtcdKey Key => key;

    public EtcdLeaseId Lease => session.LeaseId;

    /// <summary>The revision that created the key; 0 until known.</summary>
    public long Revision { get; private set; }

    /// <summary>Holds while the key still exists.</summary>
    public EtcdCompare Exists => EtcdCompare.CreateRevision(key).EqualTo(Revision);

    /// <summary>Fires when the key or its session is lost, but never after the key was released.</summary>
    public CancellationToken LostToken => _loss.Token;

    /// <summary>Whether <see cref="LostToken"/> has fired.</summary>
    public bool IsLost
    {
        get
        {
            // Asking the session checks its deadline, which sets the signal.
            _ = session.IsLost;
            return _loss.IsSet;
        }
    }

    public bool IsReleased => Volatile.Read(ref _removed) != 0;

    /// <summary>
    /// The name that a <see cref="Successor"/>'s key uses instead of this key's name; null if the queue has no successors.
    /// </summary>
    public EtcdKey? Alternate { get; init; }

    /// <summary>The successor for which the release has tried to create a key, unless it has given up since.</summary>
    private Successor? WaitingSuccessor => _next?.Caller is { } caller && hold!.Successor == caller ? caller : null;

    /// <summary>Creates the key, or finds it if the session already has it.</summary>
    /// <param name="condition">Must hold for the key to be created.</param>
    /// <param name="value">Its value.</param>
    /// <param name="look">A read to run in the same transaction.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="EtcdException">The key exists but is not on the session's lease.</exception>
    public async ValueTask<CreateKeyResult> CreateAsync(
        EtcdCompare condition, EtcdValue value, EtcdOp<EtcdRangeResult> look, CancellationToken cancellation)
    {
        var own = EtcdOp.Get(key);
        EtcdOp<EtcdRangeResult>[] reads = Alternate is { } alternate ? [look, EtcdOp.Get(alternate)] : [look];
        EtcdTxn transaction = new EtcdTxn().If(condition).Then([EtcdOp.Put(key, value, _put), .. reads]).Else([own, .. reads]);
        EtcdTxnResult result = await CommitCreateAsync(transaction, cancellation).ConfigureAwait(false);
        EtcdKeyValue? found = result.Succeeded ? null : result.ResultOf(own).Items.SingleOrDefault();
        if (found is not null && found.Lease != session.LeaseId)
            throw new EtcdException("The session's key already exists with another lease.");
        Revision = result.Succeeded ? result.Revision : found?.CreateRevision ?? 0;
        if (Revision != 0)
            hold?.OnKeyCreated();
        if (reads is not [_, var other] || result.ResultOf(other).Items is not [var revived] || revived.Lease != session.LeaseId)
            return new CreateKeyResult(result.ResultOf(look), found);

        // A restore has brought back a successor's key. It has no owner, because this caller holds the session's local lock.
        await RemoveAsync(revived.Key, revived.CreateRevision, null, cancellation).ConfigureAwait(false);
        return await CreateAsync(condition, value, look, cancellation).ConfigureAwait(false);
    }

    /// <summary>Makes <see cref="LostToken"/> follow the created key, not only the session.</summary>
    public void Monitor() => _monitor ??= new KeyMonitor(session, this, heldIn: null);

    /// <summary>Makes <see cref="LostToken"/> follow the key and its position at the front of the queue.</summary>
    public void MonitorAsHolder(WaitQueue waitQueue)
    {
        _monitor?.Dispose();
        _monitor = new KeyMonitor(session, this, waitQueue);
    }

    /// <summary>Whether a stored key is still this one. Its value may have changed.</summary>
    public bool Matches(EtcdKeyValue? stored) => stored?.CreateRevision == Revision && stored.Lease == session.LeaseId;

    /// <returns>The header of a read that found the key; null if the key is gone or replaced.</returns>
    public async ValueTask<EtcdHeader?> FindAsync(CancellationToken cancellation)
    {
        EtcdRangeResult found = await ReadAsync(null, cancellation).ConfigureAwait(false);
        return Matches(found.Items.SingleOrDefault()) ? found.Header : null;
    }

    /// <summary>Fires <see cref="LostToken"/>, unless the key was released.</summary>
    /// <returns>The exception for a caller that needs the key.</returns>
    public EtcdSessionLostException Lose(string reason = "its key was deleted or replaced")
    {
        if (_loss.Set())
            ClientLog.KeyLost(session.Log, session.LeaseId, Revision, reason);
        return new EtcdSessionLostException(session.LeaseId, isKeyOnly: !session.IsLost);
    }

    /// <exception cref="EtcdSessionLostException">The key is lost.</exception>
    public async ValueTask RequireAsync(CancellationToken cancellation)
    {
        if (await FindAsync(cancellation).ConfigureAwait(false) is null || _loss.IsSet)
            throw Lose();
    }

    /// <summary>Waits until the key is at the front of the queue.</summary>
    /// <exception cref="EtcdSessionLostException">The key was lost meanwhile.</exception>
    public async ValueTask WaitAsync(WaitQueue waitQueue, CancellationToken cancellation)
    {
        await WaitUnlessLostAsync(token => session.WaitInQueueAsync(waitQueue, this, token), cancellation).ConfigureAwait(false);
        if (IsLost)
            throw Lose();
    }

    /// <summary>
    /// Waits for the front of the queue until the timeout has elapsed. A read then decides, because a silent watch may also mean an
    /// outage.
    /// </summary>
    /// <returns>False if others are ahead.</returns>
    /// <exception cref="EtcdSessionLostException">The key was lost meanwhile.</exception>
    public async ValueTask<bool> TryWaitAsync(WaitQueue waitQueue, CancellationToken elapsed, CancellationToken cancellation)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(elapsed, cancellation);
        try
        {
            if (!elapsed.IsCancellationRequested)
            {
                await WaitAsync(waitQueue, waiting.Token).ConfigureAwait(false);
                return true;
            }
        }
        catch (OperationCanceledException) when (elapsed.IsCancellationRequested && !cancellation.IsCancellationRequested)
        {
        }

        if (!await waitQueue.IsFrontAsync(Revision, cancellation).ConfigureAwait(false))
            return false;
        await RequireAsync(cancellation).ConfigureAwait(false);
        return true;
    }

    /// <summary>Joins a queue, and removes the key again unless it reaches the front.</summary>
    /// <param name="waitQueue">The queue.</param>
    /// <param name="join">Creates the key, and returns whether it has reached the front.</param>
    /// <param name="overdue">Ends the wait for the removal, which then continues in the background.</param>
    public async ValueTask<EtcdLock?> LockAsync(WaitQueue waitQueue, Func<ValueTask<bool>> join, CancellationToken overdue)
    {
        EtcdLock? held = null;
        try
        {
            return held = await join().ConfigureAwait(false) ? new EtcdLock(this, waitQueue) : null;
        }
        catch
        {
            // The caller may return before even the first attempt to remove the key has ended.
            session.Removals.Add(this);
            throw;
        }
        finally
        {
            if (held is null)
                await DisposeAsync().AsTask().WaitAsync(overdue).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Runs a wait, and then verifies that the key still exists.</summary>
    /// <exception cref="EtcdSessionLostException">The key was lost meanwhile.</exception>
    public async ValueTask WaitAsync(Func<CancellationToken, ValueTask> wait, CancellationToken cancellation)
    {
        await WaitUnlessLostAsync(wait, cancellation).ConfigureAwait(false);
        await RequireAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>Commits a transaction, and retries while the outcome is unknown: its conditions must handle an earlier success.</summary>
    public async ValueTask<EtcdTxnResult> CommitAsync(EtcdTxn transaction, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return await session.Client.Kv.CommitAsync(transaction, null, cancellation).ConfigureAwait(false);
            }
            catch (EtcdException e) when (e.IsSettledByRepeating)
            {
                cancellation.ThrowIfCancellationRequested();
            }
        }
    }

    /// <summary>Removes the key. Never throws and returns soon: if the cluster cannot be reached, the removal continues in the background.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _removed, 1) != 0)
            return;
        hold?.OnKeyReleased();
        bool isSessionLost = session.IsLost;
        _loss.Dispose();
        _monitor?.Dispose();
        if (!isSessionLost && await TryRemoveAsync(FirstRemovalTimeout, hold?.Successor).ConfigureAwait(false))
        {
            await OnRemovedAsync().ConfigureAwait(false);
            return;
        }

        session.Removals.Add(this);
        _ = Background.Run(RemoveLaterAsync);
    }

    private async ValueTask WaitUnlessLostAsync(Func<CancellationToken, ValueTask> wait, CancellationToken cancellation)
    {
        Monitor();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, LostToken);
        try
        {
            await wait(ending.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_loss.IsSet && !cancellation.IsCancellationRequested)
        {
            throw Lose();
        }
    }

    private async ValueTask<EtcdTxnResult> CommitCreateAsync(EtcdTxn create, CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                return await session.Client.Kv.CommitAsync(create, null, cancellation).ConfigureAwait(false);
            }
            catch (EtcdException e) when (e.IsSettledByRepeating)
            {
                _wasUnknown = _mayArriveLate = true;
            }
            catch (Exception e) when (e is not EtcdException { OutcomeUnknown: false })
            {
                // A full store has responded, so that request is no longer in flight.
                _wasUnknown = true;
                _mayArriveLate |= e is not EtcdException;
                throw;
            }
        }
    }

    private async ValueTask OnRemovedAsync()
    {
        session.Removals.Remove(this);
        if (_next is not ({ } successor, { } next))
            hold?.Dispose();
        else if (next.Revision == 0 || !hold!.TryPassOn(successor, next))
            await next.DisposeAsync().ConfigureAwait(false);
        if (_mayArriveLate)
            _ = Background.Run(RemoveLateCreateAsync);
    }

    // Keep trying even if the session is lost: a new leader resets all lease TTLs, so other waiters would have to wait for another
    // TTL.
    private async Task RemoveLaterAsync()
    {
        var retry = new RetryTimer(session.Retry, session.Time);
        bool isLogged = false;
        while (!await TryRemoveAsync(null, WaitingSuccessor).ConfigureAwait(false))
        {
            if (!isLogged)
                ClientLog.ReleaseFailed(session.Log, session.LeaseId);
            isLogged = true;
            await retry.WaitAsync(session.ClientEnding).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await OnRemovedAsync().ConfigureAwait(false);
    }

    /// <returns>Whether the key is gone or will go with its lease.</returns>
    private async ValueTask<bool> TryRemoveAsync(TimeSpan? timeout, Successor? successor)
    {
        if ((Revision == 0 && !_wasUnknown) || (session.IsLost && session.HasEnded))
            return true;
        try
        {
            if (Revision == 0)
                await FindAndRemoveAsync(timeout, session.ClientEnding).ConfigureAwait(false);
            else if (successor is null || !await TryReplaceAsync(successor, timeout).ConfigureAwait(false))
                await RemoveAsync(key, Revision, timeout, session.ClientEnding).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            return true;
        }
        catch (EtcdException e)
        {
            // If the removal is denied, so was the create, unless the permission has just been revoked. The watch for a late key covers
            // that case for a while.
            return Revision == 0 && e.ErrorId == EtcdErrorId.PermissionDenied;
        }
    }

    /// <summary>
    /// Removes this key and creates the successor's key in one transaction, or detects that an earlier attempt has done so. The
    /// transaction requires this key to exist, so it cannot be applied once the key is gone. After a failure it is therefore enough
    /// to remove this key first, and then the successor's.
    /// </summary>
    private async ValueTask<bool> TryReplaceAsync(Successor successor, TimeSpan? timeout)
    {
        WaitQueueKey next = (_next ??= (successor, new WaitQueueKey(session, successor.KeyAfter(key), hold))).Key;
        (EtcdOp<EtcdRangeResult> old, EtcdOp<EtcdRangeResult> created, EtcdOp<EtcdRangeResult> count) =
            (EtcdOp.Get(key), EtcdOp.Get(next.Key), successor.WaitQueue.Count());
        EtcdTxn replace = new EtcdTxn()
            .If(Exists, EtcdCompare.Lease(key).EqualTo(Lease.Value), EtcdCompare.NotExists(next.Key))
            .Then(EtcdOp.Delete(key), EtcdOp.Put(next.Key, session.DescribeHolder(), _put), count)
            .Else(old, created, count);
        bool isRepeat = next._wasUnknown;
        try
        {
            next._wasUnknown = true;
            EtcdTxnResult result =
                await session.Client.Kv.CommitAsync(replace, new EtcdCallOptions { Timeout = timeout }, session.ClientEnding).ConfigureAwait(false);
            next._wasUnknown = isRepeat;
            if (result.Succeeded)
                next.Revision = result.Revision;
            else if (isRepeat && result.ResultOf(old).Items is [] && result.ResultOf(created).Items is [var found] && found.Lease == Lease)
                next.Revision = found.CreateRevision;
            successor.IsAtFront = successor.WaitQueue.CountProvesFront(result.ResultOf(count), next.Key);
            return next.Revision != 0;
        }
        catch (EtcdException e) when (e is not EtcdTimeoutException)
        {
            // A cluster that refuses puts, as when it is full, may still delete.
            return false;
        }
    }

    // Check once more after the time limit: a successor may have held the local lock until then, while the late key waited behind
    // its key.
    private async Task RemoveLateCreateAsync()
    {
        try
        {
            using var limit = new CancellationTokenSource(LateCreateWindow, session.Time);
            using var watching = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, session.LostToken);
            var retry = new RetryTimer(session.Retry, session.Time);
            while (true)
            {
                bool isLast = limit.IsCancellationRequested;
                try
                {
                    long seen = await RemoveUnownedAsync(session.LostToken).ConfigureAwait(false);
                    if (isLast)
                        return;
                    await UntilCreatedAsync(seen, watching.Token).ConfigureAwait(false);
                }
                catch (OperationCanceledException) when (!isLast && limit.IsCancellationRequested)
                {
                }
                catch (EtcdException e) when (!isLast || e.IsTransient)
                {
                    await retry.WaitAsync(session.LostToken).ConfigureAwait(false);
                }
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException or EtcdException)
        {
            // The session has ended and its keys are gone with it, or the user has no permission for them.
        }
    }

    private async ValueTask UntilCreatedAsync(long seen, CancellationToken cancellation)
    {
        var options = new EtcdWatchOptions { StartRevision = seen + 1, NoDeletes = true };
        await foreach (EtcdWatchBatch batch in session.Client.Watch.WatchAsync(EtcdRange.Single(key), options, cancellation).ConfigureAwait(false))
        {
            if (batch.Events.Count != 0)
                return;
        }
    }

    // While another caller of this session holds the local lock, the key belongs to that caller.
    private async ValueTask<long> RemoveUnownedAsync(CancellationToken cancellation)
    {
        using IDisposable turn = await session.EnterAsync(key, cancellation).ConfigureAwait(false);
        return await FindAndRemoveAsync(null, cancellation).ConfigureAwait(false);
    }

    /// <returns>The revision of the read.</returns>
    private async ValueTask<long> FindAndRemoveAsync(TimeSpan? timeout, CancellationToken cancellation)
    {
        EtcdRangeResult found = await ReadAsync(timeout, cancellation).ConfigureAwait(false);
        if (found.Items.SingleOrDefault() is { } own && own.Lease == session.LeaseId)
            await RemoveAsync(key, own.CreateRevision, timeout, cancellation).ConfigureAwait(false);
        return found.Header.Revision;
    }

    // Reads the value too: a server may omit the lease from a keys-only response.
    private ValueTask<EtcdRangeResult> ReadAsync(TimeSpan? timeout, CancellationToken cancellation) =>
        session.Client.Kv.GetRangeAsync(EtcdRange.Single(key), new EtcdRangeOptions { Timeout = timeout }, cancellation);

    // A delayed delete must not remove a later key of the same name, or one that another lease has taken over. A key that a plain
    // put has detached from its lease has no other owner, and would block the queue forever.
    private async ValueTask RemoveAsync(EtcdKey name, long revision, TimeSpan? timeout, CancellationToken cancellation)
    {
        if (!(await DeleteAsync(session.LeaseId).ConfigureAwait(false)).Succeeded)
            await DeleteAsync(default).ConfigureAwait(false);

        ValueTask<EtcdTxnResult> DeleteAsync(EtcdLeaseId lease) => session.Client.Kv.CommitAsync(
            new EtcdTxn()
                .If(EtcdCompare.CreateRevision(name).EqualTo(revision), EtcdCompare.Lease(name).EqualTo(lease.Value))
                .Then(EtcdOp.Delete(name)),
            new EtcdCallOptions { Timeout = timeout },
            cancellation);
    }
}

/// <summary>The result of creating a key.</summary>
/// <param name="Others">The result of the read in the same transaction.</param>
/// <param name="Found">The key, if the session already had it.</param>
internal readonly record struct CreateKeyResult(EtcdRangeResult Others, EtcdKeyValue? Found);
