using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// The endpoints in use. Calls are spread over the nearest healthy endpoints. If no endpoint is healthy, calls go to the one
/// whose penalty ends first. A hung endpoint gets no calls. Safe for concurrent use.
/// </summary>
internal sealed class EndpointPool : IDisposable
{
    private static readonly TimeSpan ReconnectDelayMin = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReconnectDelayMax = TimeSpan.FromSeconds(4);

    private readonly ChannelFactory _channels;
    private readonly TimeProvider _time;
    private readonly HangDetector _hangs;
    private readonly LatencyMonitor? _latencies;
    private readonly bool _isRoundRobin;
    private readonly bool _sendsProbes;
    private readonly bool _expectsTls;
    private readonly Lock _gate = new();

    // Replaced endpoints that may still have calls.
    private readonly List<Endpoint> _retired = [];
    private Endpoint[] _endpoints;
    private uint _turn;

    // Writes have their own rotation, so they find the leader whatever the pattern of calls.
    private uint _writeTurn;
    private long _reconnectedAt;
    private TimeSpan _reconnectDelay;
    private bool _disposed;

    public EndpointPool(EtcdClientOptions options, ILogger log)
    {
        _channels = new ChannelFactory(options, log);
        _time = options.TimeProvider.ForRetries;
        _hangs = new HangDetector(this, options, log);
        _sendsProbes = options.HangTimeout != Timeout.InfiniteTimeSpan;
        _isRoundRobin = options.LoadBalancing == EtcdLoadBalancing.RoundRobin;
        _latencies = _sendsProbes && !_isRoundRobin ? new LatencyMonitor(this, options.TimeProvider, log) : null;
        _endpoints = [.. options.Endpoints.Distinct(StringComparer.Ordinal).Select(Create)];
        // Only CaData shows that the members themselves use TLS. Without it, TLS may end at a proxy in front of plaintext members.
        _expectsTls = options.Tls?.CaData is not null && _endpoints.All(static endpoint => endpoint.Address.IsTls);
        _turn = _writeTurn = (uint)_time.Random.Next(_endpoints.Length);
    }

    public bool IsDisposed => Volatile.Read(ref _disposed);

    public int Count => Volatile.Read(ref _endpoints).Length;

    public IReadOnlyList<Endpoint> All => Volatile.Read(ref _endpoints);

    /// <summary>Whether no endpoint has worked lately.</summary>
    public bool HaveAllFailed => Array.TrueForAll(Volatile.Read(ref _endpoints), endpoint => endpoint.HasFailed);

    /// <summary>Picks an endpoint for an attempt and enters it. The caller must call <see cref="Endpoint.Leave"/>.</summary>
    /// <param name="tried">Endpoints that this call has tried; the others are preferred. Cleared once all were tried.</param>
    /// <param name="prefersLeader">Whether it is a retryable write. Other writes are safer at a follower, which outlives its leader's death.</param>
    public Endpoint Enter(List<Endpoint>? tried = null, bool prefersLeader = false)
    {
        while (true)
        {
            ObjectDisposedException.ThrowIf(IsDisposed, typeof(EtcdClient));
            Endpoint picked = Pick(Volatile.Read(ref _endpoints), tried, prefersLeader && !_isRoundRobin);
            // It may have been removed since it was picked.
            if (!picked.TryEnter())
                continue;
            _hangs.Wake();
            return picked;
        }
    }

    /// <summary>Whether there is an endpoint that is not among these.</summary>
    public bool HasOtherThan(List<Endpoint> these) => Array.Exists(Volatile.Read(ref _endpoints), endpoint => !these.Contains(endpoint));

    /// <summary>Whether <see cref="Enter"/> would pick an endpoint that is not among these.</summary>
    public bool HasUntried(List<Endpoint> tried) => HasUntried(Volatile.Read(ref _endpoints), tried);

    /// <summary>Finds an endpoint by address and enters it, or creates one for this call only.</summary>
    public Endpoint EnterAt(string address)
    {
        ObjectDisposedException.ThrowIf(IsDisposed, typeof(EtcdClient));
        foreach (Endpoint endpoint in Volatile.Read(ref _endpoints))
        {
            if (endpoint.Address.Text == address && endpoint.TryEnter())
                return endpoint;
        }

        // A member that serves both protocols on one port advertises the plaintext one.
        string secure = address.Replace("http://", "https://", StringComparison.Ordinal);
        return secure != address && (_expectsTls || Addresses().Contains(secure)) ? EnterAt(secure) : Create(address);
    }

    /// <summary>Replaces the endpoints. Calls that are running at removed ones continue to their end.</summary>
    /// <returns>Whether the set of endpoints changed.</returns>
    public bool Replace(IReadOnlyCollection<string> addresses)
    {
        List<Endpoint> gone;
        lock (_gate)
        {
            if (_disposed || addresses.Count == 0 || addresses.Order(StringComparer.Ordinal).SequenceEqual(Addresses().Order(StringComparer.Ordinal)))
                return false;
            gone = [.. _endpoints.Where(old => !addresses.Contains(old.Address.Text))];
            Volatile.Write(ref _endpoints, [.. addresses.Distinct(StringComparer.Ordinal).Select(FindOrCreate)]);
            Retire(gone);
        }

        gone.ForEach(endpoint => endpoint.Leave());
        _hangs.Wake();
        return true;
    }

    /// <summary>
    /// Gives the only endpoint a new connection, because its member does not serve. The address may be a load balancer's, such as a
    /// Kubernetes Service's, which picks a member for each connection. Calls on the old connection continue to their end, and their
    /// failures say nothing about the new one. While no member serves, the delay between connections doubles.
    /// </summary>
    public void Reconnect(Endpoint failed)
    {
        lock (_gate)
        {
            TimeSpan age = _reconnectDelay == TimeSpan.Zero ? TimeSpan.MaxValue : _time.GetElapsedTime(_reconnectedAt);
            if (_disposed || _endpoints is not [var only] || only != failed || age < _reconnectDelay)
                return;
            _reconnectedAt = _time.GetTimestamp();
            _reconnectDelay = age > 4 * ReconnectDelayMax
                ? ReconnectDelayMin
                : TimeSpan.FromTicks(Math.Min(2 * _reconnectDelay.Ticks, ReconnectDelayMax.Ticks));
            Volatile.Write(ref _endpoints, [Create(failed.Address.Text)]);
            Retire([failed]);
        }

        failed.Leave();
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_disposed)
                return;
            _disposed = true;
        }

        foreach (Endpoint endpoint in _endpoints.Concat(_retired))
            endpoint.Abort();
    }

    private static bool HasUntried(Endpoint[] endpoints, List<Endpoint> tried) =>
        Array.Exists(endpoints, endpoint => !endpoint.IsHung && !tried.Contains(endpoint));

    private static bool IsInDoubt(Endpoint endpoint) => endpoint.HasFailed || endpoint.IsSuspect;

    // Lower is better.
    private static int RankOf(Endpoint endpoint, bool prefersLeader) => (endpoint.IsFar ? 2 : 0) + (prefersLeader && !endpoint.IsLeader ? 1 : 0);

    private void Retire(List<Endpoint> endpoints)
    {
        _retired.RemoveAll(static endpoint => endpoint.IsClosed);
        _retired.AddRange(endpoints);
    }

    private IEnumerable<string> Addresses() => _endpoints.Select(endpoint => endpoint.Address.Text);

    private Endpoint FindOrCreate(string address) =>
        Array.Find(_endpoints, endpoint => endpoint.Address.Text == address) ?? Create(address);

    private Endpoint Create(string text)
    {
        var address = EndpointAddress.Parse(text);
        return new Endpoint(address, _channels.Create(address), _time);
    }

    /// <summary>
    /// Probes an endpoint that was down instead of sending it the call. A restarted member accepts connections before it serves
    /// requests, and no call should wait there while another endpoint is healthy.
    /// </summary>
    private bool TryProbeInstead(Endpoint endpoint, Endpoint[] endpoints, List<Endpoint>? tried)
    {
        if (!endpoint.IsDown || !_sendsProbes || endpoints.Except(tried ?? []).All(static other => other.HasFailed || other.IsHung))
            return false;
        _ = Background.Run(endpoint.ProbeAsync);
        return true;
    }

    private Endpoint Pick(Endpoint[] endpoints, List<Endpoint>? tried, bool prefersLeader)
    {
        if (endpoints.Length == 1)
        {
            // A stream would otherwise collect every replaced endpoint of a long outage.
            tried?.RemoveAll(static endpoint => endpoint.IsClosed);
            return endpoints[0];
        }

        if (tried is { Count: > 0 } && !HasUntried(endpoints, tried))
            tried.Clear();
        long now = _time.GetTimestamp();
        _latencies?.OnCall(now);
        Endpoint next = NextInRotation(endpoints, tried, Interlocked.Increment(ref prefersLeader ? ref _writeTurn : ref _turn), now);
        // An endpoint whose health is in doubt stays in the rotation even if it is far away, because only a successful call can clear
        // the doubt.
        return IsInDoubt(next) ? next : BestInsteadOf(next, endpoints, tried, prefersLeader);
    }

    /// <summary>
    /// Picks one of the best healthy endpoints at random, unless <paramref name="next"/> is just as good. Equally good endpoints
    /// thus get equal shares of the calls.
    /// </summary>
    private Endpoint BestInsteadOf(Endpoint next, Endpoint[] endpoints, List<Endpoint>? tried, bool prefersLeader)
    {
        (Endpoint best, int bestRank, int equals) = (next, RankOf(next, prefersLeader), 0);
        foreach (Endpoint endpoint in endpoints)
        {
            if (IsInDoubt(endpoint) || endpoint.IsHung || tried?.Contains(endpoint) == true)
                continue;
            int rank = RankOf(endpoint, prefersLeader);
            if (rank < bestRank)
                (best, bestRank, equals) = (endpoint, rank, 1);
            else if (rank == bestRank && equals > 0 && _time.Random.Next(++equals) == 0)
                best = endpoint;
        }

        return best;
    }

    private Endpoint NextInRotation(Endpoint[] endpoints, List<Endpoint>? tried, uint first, long now)
    {
        Endpoint? best = null;
        for (uint i = 0; i < endpoints.Length; i++)
        {
            Endpoint endpoint = endpoints[(first + i) % (uint)endpoints.Length];
            if (endpoint.IsHung || (tried is not null && tried.Contains(endpoint)))
                continue;
            if (endpoint.TryAdmit(now) && !TryProbeInstead(endpoint, endpoints, tried))
                return endpoint;
            if (best is null || endpoint.AvoidUntil < best.AvoidUntil)
                best = endpoint;
        }

        return best ?? Array.Find(endpoints, static endpoint => !endpoint.IsHung) ?? endpoints[0];
    }
}
