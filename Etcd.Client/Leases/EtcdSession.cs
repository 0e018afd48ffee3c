using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// A lease that is kept alive while the session lasts. When <see cref="LostToken"/> fires, stop using whatever belongs to the session, such as locks.
/// Disposal revokes the lease, which deletes its keys. Safe for concurrent use.
/// </summary>
/// <example>
/// <code>
/// await using EtcdSession session = await client.Leases.CreateSessionAsync(TimeSpan.FromSeconds(10));
/// await client.Kv.PutAsync("workers/1", "here", new EtcdPutOptions { Lease = session.LeaseId });
/// await WorkAsync(session.LostToken);   // the key is deleted soon after the token fires
/// </code>
/// </example>
public sealed class EtcdSession : IAsyncDisposable
{
    private readonly EtcdConnection? _connection;
    private readonly EtcdLeaseKeeper _keeper;
    private readonly EtcdKey _prefix;
    private int _ended;

    internal EtcdSession(EtcdConnection? connection, EtcdLeaseKeeper keeper, IEtcdClient client, EtcdKey prefix)
    {
        _connection = connection;
        _keeper = keeper;
        _prefix = prefix;
        Client = client;
        ClientEnding = connection?.Ending ?? CancellationToken.None;
    }

    /// <summary>The client of the session, with its namespace. The session does not own it.</summary>
    public IEtcdClient Client { get; }

    /// <summary>The session's lease. Set <see cref="EtcdPutOptions.Lease"/> to it to tie a key to the session.</summary>
    public EtcdLeaseId LeaseId => _keeper.LeaseId;

    /// <summary>The time to live that the server granted last.</summary>
    public TimeSpan TimeToLive => _keeper.TimeToLive;

    /// <summary>How long the session is guaranteed to last by the local clock, even if no renewal succeeds.</summary>
    public TimeSpan Remaining => _keeper.Remaining;

    /// <summary>Whether the lease may have ended.</summary>
    public bool IsLost => _keeper.IsLost;

    /// <summary>
    /// Fires when the session is over: before the lease can have ended, going by the local clock; immediately when a server reports that the lease is
    /// gone; and on disposal. After <see cref="Orphan"/>, it fires when the lease's time has run out.
    /// </summary>
    public CancellationToken LostToken => _keeper.LostToken;

    internal LossSignal Loss => _keeper.Loss;

    internal TimeProvider Time => Connection.Time;

    internal EtcdRetryOptions Retry => Connection.Options.Retry;

    internal ILogger Log => Connection.Log;

    internal PendingRemovals Removals { get; } = new();

    /// <summary>Fires when the client is disposed of.</summary>
    internal CancellationToken ClientEnding { get; }

    /// <summary>Whether the session was disposed of or orphaned.</summary>
    internal bool HasEnded => Volatile.Read(ref _ended) != 0;

    internal EtcdConnection Connection => _connection ?? throw new NotSupportedException(
        "A session from EtcdModelFactory cannot lock, campaign or enter a barrier. Mock IEtcdLocks or IEtcdLeaderElection, or use Etcd.Testing.");

    /// <summary>Stops the renewals and leaves the lease to expire, or to another session that resumes it.</summary>
    public void Orphan()
    {
        if (Interlocked.Exchange(ref _ended, 1) == 0)
            _connection?.Leases.StopRenewing(_keeper);
    }

    /// <summary>Revokes the lease. Never throws: a lease that cannot be revoked expires, since the renewals have stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _ended, 1) != 0)
            return;
        TimeSpan left = _keeper.Remaining;
        await _keeper.DisposeAsync().ConfigureAwait(false);
        Loss.Set();
        // An expired lease needs no revoke, and one about to expire is not worth a long call.
        if (left <= TimeSpan.Zero || _connection is not { IsDisposed: false })
            return;
        try
        {
            TimeSpan timeout = Connection.Options.Timeout is var most && (most == Timeout.InfiniteTimeSpan || most > left) ? left : most;
            await Client.Leases.RevokeAsync(LeaseId, new EtcdCallOptions { Timeout = timeout }, CancellationToken.None).ConfigureAwait(false);
        }
        catch (EtcdLeaseNotFoundException)
        {
            // The lease was already revoked or had expired.
        }
        catch (Exception e) when (e is EtcdException or ObjectDisposedException)
        {
            ClientLog.RevokeFailed(Connection.Log, LeaseId, e.Message);
        }
    }

    /// <summary>The value for a lock's key.</summary>
    /// <param name="places">The number of slots of a semaphore; 0 for other locks.</param>
    internal EtcdValue DescribeHolder(int places = 0) =>
        Connection.Options.LockHolder is { } text ? text : LockHolder.OfThisProcess(Time.GetUtcNow(), places);

    /// <summary>Waits until the key is at the front of the queue.</summary>
    internal ValueTask WaitInQueueAsync(WaitQueue waitQueue, WaitQueueKey own, CancellationToken cancellation) =>
        Connection.Lines.WaitAsync(_prefix, waitQueue, own, cancellation);

    /// <summary>Waits until no other caller with this lease uses the key.</summary>
    internal async ValueTask<LocalLocks.Hold> EnterAsync(EtcdKey key, CancellationToken cancellation) =>
        (await TryEnterAsync(key, null, CancellationToken.None, cancellation).ConfigureAwait(false))!;

    /// <inheritdoc cref="LocalLocks.EnterAsync"/>
    internal ValueTask<LocalLocks.Hold?> TryEnterAsync(EtcdKey key, Successor? successor, CancellationToken elapsed, CancellationToken cancellation) =>
        Connection.LocalLocks.EnterAsync(LeaseId, _prefix.Append(key), successor, elapsed, cancellation);
}
