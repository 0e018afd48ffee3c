using System.Threading.Channels;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Renews all kept leases over one LeaseKeepAlive call, to one endpoint at a time. If a renewal gets no response within a third
/// of the time to live, the call moves to another endpoint. From half of the TTL on, renewals are also hedged
/// (<see cref="HedgedRenewals"/>). Detecting a lost lease needs only the timer, no running call or loop, and no pool thread.
/// Safe for concurrent use.
/// </summary>
internal sealed class KeepAliveHub : IAsyncDisposable, IKeptLeases
{
    private const string Operation = "lease_keep_alive";

    // Timers are limited to about 49 days, but a lease may last for years.
    private static readonly TimeSpan LongestWait = TimeSpan.FromDays(1);

    // The longest delay between attempts is the shortest TTL divided by this number. So at least that many attempts fit into a TTL,
    // however long calls have been failing.
    private const int PauseMaxPart = 20;

    private readonly EtcdConnection _connection;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly Dictionary<long, KeptLease> _leases = [];
    private readonly PriorityQueue<KeptLease, long> _due = new();

    // By lease, the renewals that were in flight when it was dropped. Their responses do not belong to its current keeper.
    private readonly Dictionary<long, int> _unawaited = [];
    // The endpoints at which the stream has failed since it last worked. Without this, the nearest endpoint would get every
    // attempt.
    private readonly List<Endpoint> _tried = [];
    private readonly ITimer _timer;
    private readonly HedgedRenewals _hedges;
    private readonly IDisposable? _clockHold;
    private Channel<LeaseKeepAliveRequest>? _requests;
    private CancellationTokenSource? _session;
    private Task _loop = Task.CompletedTask;
    private long _timerDueAt = long.MaxValue;
    private long _groupRenewAt = long.MaxValue;
    private long _sendNumber;
    private int _renewers;
    private bool _loops;
    private bool _isCutOff;

    public KeepAliveHub(EtcdConnection connection)
    {
        _connection = connection;
        _time = connection.Time;
        _hedges = new HedgedRenewals(connection, TakeHedged);
        _timer = _time == TimeProvider.System
            ? new LeaseTimer(Work)
            : Background.CreateTimer(_time, static hub => ((KeepAliveHub)hub!).Work(), this, Timeout.InfiniteTimeSpan);
        _clockHold = _time.Control?.HoldWhile(IsRenewing);
    }

    public ILogger Log => _connection.Log;

    public DualTimestamp Now => DualTimestamp.Now(_time);

    /// <summary>Starts keeping a lease alive.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="sentAt">When the successful grant or renewal was sent.</param>
    /// <param name="timeToLive">The time to live that it returned.</param>
    public EtcdLeaseKeeper Add(EtcdLeaseId id, DualTimestamp sentAt, TimeSpan timeToLive)
    {
        EtcdLeaseKeeper keeper;
        lock (_gate)
        {
            _connection.ThrowIfDisposed();
            if (!_leases.TryGetValue(id.Value, out KeptLease? lease))
            {
                _leases.Add(id.Value, lease = new KeptLease(id));
                Telemetry.LeasesChanged(1);
            }

            Renewed(lease, sentAt, timeToLive);
            lease.Renewers++;
            _renewers++;
            keeper = new EtcdLeaseKeeper(this, lease, new LossSignal(Log));
            lease.Keepers.Add(keeper);
            Schedule(lease);
            if (!_loops)
            {
                _loops = true;
                _loop = Background.Run(RunAsync);
            }
        }

        return keeper;
    }

    /// <summary>Removes a keeper, which will no longer report the lease's loss.</summary>
    public void Remove(EtcdLeaseKeeper keeper)
    {
        lock (_gate)
        {
            StopRenewingUnderLock(keeper);
            if (keeper.Lease.Keepers.Remove(keeper) && keeper.Lease.Keepers.Count == 0)
                Drop(keeper.Lease);
        }
    }

    /// <summary>Stops a keeper's renewals. It still reports when the lease is lost.</summary>
    public void StopRenewing(EtcdLeaseKeeper keeper)
    {
        lock (_gate)
            StopRenewingUnderLock(keeper);
    }

    public TimeSpan TimeToLiveOf(KeptLease lease)
    {
        lock (_gate)
            return lease.TimeToLive;
    }

    public TimeSpan RemainingOf(KeptLease lease)
    {
        lock (_gate)
        {
            TimeSpan left = lease.Remaining(Now);
            // Timers do not count the time that the machine slept, so the token may be late: fire it as soon as anybody asks.
            if (left == TimeSpan.Zero && _leases.GetValueOrDefault(lease.Id.Value) == lease)
                LoseAsLate(lease);
            return left;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _clockHold?.Dispose();
        await _timer.DisposeAsync().ConfigureAwait(false);
        Task loop;
        lock (_gate)
            loop = Task.WhenAll(_loop, _hedges.Completion);
        await loop.ConfigureAwait(false);
        // Nothing renews the leases or watches the clock any more, so they count as lost.
        lock (_gate)
        {
            foreach (KeptLease lease in _leases.Values.ToArray())
                Lose(lease, "the client was disposed of");
        }
    }

    private bool IsRenewing()
    {
        lock (_gate)
            return _leases.Values.Any(lease => lease.SentAt is not null || (lease.Renewers != 0 && _requests is null));
    }

    private void StopRenewingUnderLock(EtcdLeaseKeeper keeper)
    {
        if (!keeper.Renews)
            return;
        keeper.Renews = false;
        keeper.Lease.Renewers--;
        Schedule(keeper.Lease);
        if (--_renewers == 0)
            EndSession();
    }

    // On the thread pool: continuations that wait for the call must not run here, inside the lock.
    private void EndSession() => _ = _session?.CancelAsync();

    private void Drop(KeptLease lease)
    {
        if (!_leases.Remove(lease.Id.Value))
            return;
        Telemetry.LeasesChanged(-1);
        if (lease.SentAt is not null)
            _unawaited[lease.Id.Value] = _unawaited.GetValueOrDefault(lease.Id.Value) + 1;
    }

    private void LoseAsLate(KeptLease lease) =>
        Lose(lease, lease.DeniedNumber == 0
            ? "it could not be renewed in time"
            : "permission to renew it was denied: the user must be able to write all of its keys");

    private void Lose(KeptLease lease, string reason)
    {
        Drop(lease);
        // A lease that the application has given up, by orphaning it or by disposing of the client, ends as intended.
        if (lease.Renewers != 0 && !_connection.IsDisposed)
        {
            Telemetry.LeaseLost();
            ClientLog.LeaseLost(_connection.Log, lease.Id, reason);
        }

        foreach (EtcdLeaseKeeper keeper in lease.Keepers)
        {
            keeper.Renews = false;
            keeper.Loss.Set(avoidsPool: _timer is LeaseTimer && !_connection.IsDisposed);
        }

        _renewers -= lease.Renewers;
        lease.Renewers = 0;
        lease.Keepers.Clear();
    }

    // A lease may be queued several times; outdated entries are skipped.
    private void Schedule(KeptLease lease)
    {
        _due.Enqueue(lease, lease.DueAt);
        SetTimer();
    }

    private void SetTimer()
    {
        // Setting the timer wakes its thread, which would otherwise happen for every response.
        if (!_due.TryPeek(out _, out long at) || at >= _timerDueAt)
            return;
        _timerDueAt = at;
        long now = _time.GetTimestamp();
        // Round up: a timer that fires early would only have to be set again.
        TimeSpan wait = at <= now ? TimeSpan.Zero : _time.GetElapsedTime(now, at) + TimeSpan.FromMilliseconds(1);
        _timer.Change(wait < LongestWait ? wait : LongestWait, Timeout.InfiniteTimeSpan);
    }

    private void Work()
    {
        lock (_gate)
        {
            if (_connection.IsDisposed)
                return;
            _timerDueAt = long.MaxValue;
            DualTimestamp now = Now;
            // Handle each lease once. A lease that waits for a call is always due, so handling each of its queue entries would multiply
            // them.
            HashSet<KeptLease> handled = [];
            while (_due.TryPeek(out KeptLease? lease, out long at) && at <= now.Timestamp)
            {
                _due.Dequeue();
                if (_leases.GetValueOrDefault(lease.Id.Value) == lease && lease.DueAt <= now.Timestamp && handled.Add(lease))
                    Handle(lease, now);
            }

            SetTimer();
        }
    }

    private void Handle(KeptLease lease, DualTimestamp now)
    {
        if (lease.Remaining(now) == TimeSpan.Zero)
        {
            LoseAsLate(lease);
            return;
        }

        if (lease.IsOverdue(now.Timestamp))
        {
            // The loop opens another call and resends the renewals that are due.
            Telemetry.KeepAliveFailed();
            lease.SentAt = null;
            lease.RenewAt = now.Timestamp;
            _isCutOff = true;
            EndSession();
            _requests = null;
        }

        if (lease.Renewers != 0 && _connection.TryRenewWithoutCall(lease.Id) is { } timeToLive)
            lease.Renewed(now, timeToLive, _time);
        if (lease.HedgeAt <= now.Timestamp)
            Hedge(now);
        if (lease.SentAt is null && lease.RenewAt <= now.Timestamp)
            TrySend(lease, now);
        // Without a call, the renewal waits for the next one.
        bool waits = lease.SentAt is null && lease.RenewAt <= now.Timestamp;
        _due.Enqueue(lease, waits ? lease.DueWithoutStreamAt : lease.DueAt);
    }

    // All renewals that are due go together, so that the number of calls does not grow with the number of leases.
    private void Hedge(DualTimestamp now)
    {
        KeptLease[] late = [.. _leases.Values
            .Where(lease => lease.Renewers != 0 && Math.Min(lease.RenewAt, lease.HedgeAt) <= now.Timestamp)
            .OrderBy(static lease => lease.DeniedNumber)];
        if (late.Length == 0)
            return;
        foreach (KeptLease lease in late)
        {
            lease.Hedged(now.Timestamp);
            _due.Enqueue(lease, lease.DueAt);
        }

        _hedges.Send(late, now, timeout: late.Min(lease => lease.TimeToLive) / 2);
    }

    private void TrySend(KeptLease lease, DualTimestamp now)
    {
        if (_requests is not { } requests || lease.Renewers == 0)
            return;
        // Taken before the request can reach a server: the lease lasts at least this time plus its time to live.
        (lease.SentAt, lease.SendNumber) = (now, ++_sendNumber);
        requests.Writer.TryWrite(new LeaseKeepAliveRequest { ID = lease.Id.Value });
    }

    private async Task RunAsync()
    {
        var retry = new RetryTimer(_connection.Options.Retry, _time);
        while (!MayRest())
        {
            if (await RunSessionAsync(retry).ConfigureAwait(false) is not { } failure)
                continue;
            Telemetry.Reconnected(Operation);
            if (!retry.TrySkip(failure, _connection.Pool.Count))
                await retry.WaitAsync(LongestPause(), _connection.Ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private TimeSpan LongestPause()
    {
        lock (_gate)
            return _leases.Count == 0 ? TimeSpan.Zero : _leases.Values.Min(lease => lease.TimeToLive) / PauseMaxPart;
    }

    private bool MayRest()
    {
        lock (_gate)
        {
            if (!_connection.IsDisposed && _renewers != 0)
                return false;
            _loops = false;
            return true;
        }
    }

    /// <summary>Runs one call until it ends.</summary>
    /// <returns>Why the call failed; null if this hub closed it.</returns>
    private async Task<EtcdException?> RunSessionAsync(RetryTimer retry)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(_connection.Ending);
        Endpoint? endpoint = null;
        CallHeaders? headers = null;
        Task writing = Task.CompletedTask;
        try
        {
            SetSession(ending);
            (headers, CallOptions options) =
                await _connection.CallExecutor.StreamOptionsAsync(requireLeader: true, ending.Token).ConfigureAwait(false);
            endpoint = _connection.Pool.Enter(_tried);
            using CancellationTokenSource attempt = endpoint.CancelOnHang(ending.Token);
            using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
                endpoint.Renewals.AsyncDuplexStreamingCall(RpcMethods.LeaseKeepAlive, null, options.WithCancellationToken(attempt.Token));
            writing = call.RequestStream.WriteAllAsync(Open().Reader, ending.Token);
            headers.WhenReplaced(() => Leave(ending), ending.Token);
            while (await call.ResponseStream.MoveNext(attempt.Token).ConfigureAwait(false))
            {
                _connection.CallExecutor.NoteSuccess(endpoint, hasLeader: true);
                _tried.Clear();
                retry.Reset();
                Take(call.ResponseStream.Current);
            }

            return OnStreamFailed(ErrorMapper.FromTable(EtcdErrors.Canceled, null, endpoint.Address.Text, changes: false), endpoint, headers);
        }
        catch (Exception) when (ending.IsCancellationRequested || _connection.IsDisposed)
        {
            // The hub closed the call. If the endpoint did not respond, avoid it. Otherwise no lease needed the call, or there is a newer
            // token.
            if (_isCutOff && endpoint is not null)
            {
                endpoint.Failed(isStalled: true);
                _connection.Pool.Reconnect(endpoint);
            }

            return null;
        }
        catch (Exception e) when (CallExecutor.Translate(e, endpoint, changes: false, CancellationToken.None) is EtcdException failure)
        {
            if (failure.ErrorId == EtcdErrorId.PermissionDenied && NoteDenial())
                retry.Reset();
            return OnStreamFailed(failure, endpoint, headers);
        }
        catch (Exception e)
        {
            return OnStreamFailed(new EtcdException("The keep-alive stream failed.", e), endpoint, headers);
        }
        finally
        {
            Close();
            await ending.CancelAsync().ConfigureAwait(false);
            await writing.ConfigureAwait(false);
            endpoint?.Leave();
        }
    }

    // Keep trying even if the user was refused: an administrator may fix that before the leases run out.
    private EtcdException OnStreamFailed(EtcdException failure, Endpoint? endpoint, CallHeaders? headers)
    {
        _connection.CallExecutor.NoteFailure(failure, endpoint, headers);
        if (endpoint is not null && !_tried.Contains(endpoint))
            _tried.Add(endpoint);
        ClientLog.KeepAliveStreamBroke(_connection.Log, endpoint?.Address.Text ?? "none", _leases.Count, failure.Message);
        return failure;
    }

    /// <summary>A server ends the call at a renewal that it denies. The next call sends that one last, so that it holds up no other.</summary>
    /// <returns>Whether the denial is new, so that the next call may get further.</returns>
    private bool NoteDenial()
    {
        lock (_gate)
        {
            // Otherwise the denied lease may be one that was dropped.
            if (_unawaited.Count != 0)
                return false;
            if (_leases.Values.Where(static lease => lease.SentAt is not null).MinBy(static lease => lease.SendNumber) is not { } denied)
                return false;
            bool isNew = denied.DeniedNumber == 0;
            denied.DeniedNumber = denied.SendNumber;
            return isNew;
        }
    }

    private void Leave(CancellationTokenSource session)
    {
        lock (_gate)
        {
            if (_session == session)
                EndSession();
        }
    }

    private void SetSession(CancellationTokenSource ending)
    {
        lock (_gate)
        {
            _session = ending;
            _isCutOff = false;
        }
    }

    private Channel<LeaseKeepAliveRequest> Open()
    {
        var requests = Channel.CreateUnbounded<LeaseKeepAliveRequest>(new UnboundedChannelOptions { SingleReader = true });
        lock (_gate)
        {
            _requests = requests;
            DualTimestamp now = Now;
            foreach (KeptLease lease in _leases.Values.Where(lease => lease.RenewAt <= now.Timestamp).OrderBy(static lease => lease.DeniedNumber))
            {
                TrySend(lease, now);
                _due.Enqueue(lease, lease.DueAt);
            }

            SetTimer();
        }

        return requests;
    }

    private void Close()
    {
        lock (_gate)
        {
            _requests = null;
            _session = null;
            _unawaited.Clear();
            foreach (KeptLease lease in _leases.Values)
            {
                if (lease.SentAt is null)
                    continue;
                // Renewals under way may have been lost with the call.
                lease.SentAt = null;
                lease.RenewAt = _time.GetTimestamp();
            }
        }
    }

    private void Take(LeaseKeepAliveResponse response)
    {
        lock (_gate)
        {
            // A call's responses arrive in the order of its requests.
            if (_unawaited.Remove(response.ID, out int unawaited) && unawaited > 1)
                _unawaited[response.ID] = unawaited - 1;
            if (unawaited > 0 || !_leases.TryGetValue(response.ID, out KeptLease? lease))
                return;
            if (response.TTL <= 0)
            {
                lease.SentAt = null;
                Lose(lease, "the server no longer has it");
                return;
            }

            if (lease.SentAt is not { } sentAt)
                return;
            lease.SentAt = null;
            Extend(lease, sentAt, response);
        }
    }

    // The renewal on the main call stays pending, so that the hub still moves away from a silent endpoint.
    private void TakeHedged(KeptLease lease, LeaseKeepAliveResponse response, DualTimestamp sentAt)
    {
        lock (_gate)
        {
            // Compare by reference: the same ID may have been revoked and granted again, with a shorter TTL.
            if (response.TTL > 0 && _leases.GetValueOrDefault(response.ID) == lease)
                Extend(lease, sentAt, response);
        }
    }

    private void Extend(KeptLease lease, DualTimestamp sentAt, LeaseKeepAliveResponse response)
    {
        if (lease.Remaining(Now) != TimeSpan.Zero)
            Renewed(lease, sentAt, TimeSpan.FromSeconds(response.TTL));
        Schedule(lease);
    }

    // Consecutive leases that are due at about the same time are renewed together, and share a wake-up, a packet and a quorum's confirmation.
    private void Renewed(KeptLease lease, DualTimestamp sentAt, TimeSpan timeToLive)
    {
        lease.Renewed(sentAt, timeToLive, _time);
        if (lease.MayRenewEarly(_groupRenewAt))
            lease.RenewAt = _groupRenewAt;
        _groupRenewAt = lease.RenewAt;
    }
}
