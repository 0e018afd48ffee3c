using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using OpenTelemetry;

namespace Etcd.Client.Hosting;

/// <summary>
/// One session, renewal loop and timer, shared by all of a host's elections, schedules and partition groups that have the same
/// client and TTL. The lease is revoked when its last user has left, or after it is lost. Users never wait for each other. Safe
/// for concurrent use, but do not call it while holding a user's <c>Gate</c> lock.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, and the last user disposes of the rest.")]
internal sealed class SharedLease
{
    // On its own, a session renews after a third of its TTL, so an outage could begin with that much already used up. With this
    // many renewals per TTL, the default of 12 s covers an 8 s outage: 1 s has passed since the last renewal, 1 s is held back for
    // clock drift, and 2 s are needed to stop the work.
    private const int TicksPerTimeToLive = 12;

    private readonly Lock _gate = new();
    private readonly List<SessionService> _users = [];
    private readonly CancellationTokenSource _closing = new();
    private readonly TimeProvider _time;
    private readonly ITimer _ticks;
    private readonly Lazy<Task<EtcdSession>> _opening;
    private volatile EtcdSession? _session;
    private EtcdSession? _previous;
    private bool _isClosed;

    private SharedLease(IEtcdClient client, TimeSpan timeToLive, TimeProvider time, SharedLease? previous)
    {
        (_time, _previous, Interval) = (time, previous?._session ?? previous?._previous, IntervalOf(timeToLive));
        _ticks = time.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _opening = new(() => CreateAsync(client, timeToLive));
    }

    public bool HasOtherUsers => _users.Count > 1;

    private TimeSpan Interval { get; }

    /// <summary>The time between renewals, and between ticks. Timers are limited to about 49 days.</summary>
    public static TimeSpan IntervalOf(TimeSpan timeToLive) => new(Math.Min(timeToLive.Ticks / TicksPerTimeToLive, TimeSpan.TicksPerDay));

    public async Task<EtcdSession> OpenAsync(CancellationToken cancellation)
    {
        EtcdSession session = await _opening.Value.WaitAsync(cancellation).ConfigureAwait(false);
        Tick();
        return session;
    }

    /// <summary>Lets the lease expire. Its users stop their work in time, as in an outage, and continue on a new one.</summary>
    public void Abandon()
    {
        _ = _closing.CancelAsync();
        _session!.Orphan();
    }

    public async Task LeaveAsync(SessionService user)
    {
        lock (_gate)
        {
            _users.Remove(user);
            if (_users.Count > 0)
                return;
            _isClosed = true;
            _ticks.Dispose();
        }

        await Task.WhenAll(_closing.CancelAsync(), _opening.Value).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_session is { } session)
            await session.DisposeAsync().ConfigureAwait(false);
    }

    private bool TryJoin(SessionService user)
    {
        lock (_gate)
        {
            if (_isClosed || _session is { IsLost: true } || _opening is { IsValueCreated: true, Value.IsFaulted: true })
                return false;
            _users.Add(user);
            return true;
        }
    }

    private async Task<EtcdSession> CreateAsync(IEtcdClient client, TimeSpan timeToLive)
    {
        try
        {
            // Revoke the previous lease. A cluster resets all TTLs when it recovers from an outage, so the keys of the lost session would
            // otherwise block their work for another TTL.
            if (_previous is not null)
                await client.Leases.RevokeAsync(_previous.LeaseId, null, _closing.Token).ConfigureAwait(false);
        }
        catch (EtcdException e) when (!e.IsTransient)
        {
            // The lease has already ended. Or this user may not revoke it, in which case it expires.
        }

        _previous = null;
        _session = await client.Leases.CreateSessionAsync(timeToLive, _closing.Token).ConfigureAwait(false);
        _ = RenewAsync(_session);
        return _session;
    }

    private void Tick()
    {
        DateTimeOffset now = _time.GetUtcNow();
        lock (_gate)
        {
            if (!_isClosed && _session is { IsLost: false, Remaining: var remaining })
                _ticks.Change(_users.Select(user => user.Tick(remaining, now)).Append(Interval).Min(), Timeout.InfiniteTimeSpan);
        }
    }

    private async Task RenewAsync(EtcdSession session)
    {
        // Suppress tracing: one span per second would bury the application's own spans.
        using IDisposable quiet = SuppressInstrumentationScope.Begin();
        while (true)
        {
            await Task.Delay(Interval, _time, _closing.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_closing.IsCancellationRequested || session.IsLost)
                return;
            // A slow renewal is given up, so that the next one can go to another endpoint.
            using var limit = new CancellationTokenSource(2 * Interval, _time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _closing.Token);
            try
            {
                EtcdLeaseKeeper keeper = await session.Client.Leases.KeepAliveAsync(session.LeaseId, either.Token).ConfigureAwait(false);
                await keeper.DisposeAsync().ConfigureAwait(false);
            }
            catch (EtcdLeaseNotFoundException)
            {
                await session.DisposeAsync().ConfigureAwait(false);
            }
            catch (Exception)
            {
                // The next renewal follows soon, and a tick stops the work before it is too late.
            }
        }
    }

    /// <summary>A host's current leases.</summary>
    internal sealed class Pool
    {
        private readonly Dictionary<(IEtcdClient, TimeSpan), SharedLease> _leases = [];

        /// <summary>
        /// The service that uses each name. Two services with the same name and lease would mistake each other's claims for their own.
        /// </summary>
        public ConcurrentDictionary<string, SessionService> Titles { get; } = [];

        /// <summary>
        /// Adds a user to the lease for its client and TTL. The user must then open the returned lease, and finally leave it.
        /// </summary>
        public SharedLease Join(SessionService user, IEtcdClient client, TimeSpan timeToLive)
        {
            lock (_leases)
            {
                SharedLease? lease = _leases.GetValueOrDefault((client, timeToLive));
                while (lease?.TryJoin(user) != true)
                    lease = _leases[(client, timeToLive)] = new SharedLease(client, timeToLive, user.Time, lease);
                return lease;
            }
        }
    }
}
