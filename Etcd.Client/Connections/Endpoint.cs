using System.Diagnostics.CodeAnalysis;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// One endpoint: its channel, and its health as seen by recent calls. Disposed of once it is out of use and its last call has ended. Safe for
/// concurrent use.
/// </summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable", Justification = "The source has no timer.")]
internal sealed class Endpoint
{
    private static readonly TimeSpan FirstPenalty = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LongestPenalty = TimeSpan.FromSeconds(5);

    private readonly EndpointChannel _channel;
    private long _avoidUntil;
    private int _failures;
    private int _users = 1;
    private volatile CancellationTokenSource _hung = new();

    public Endpoint(EndpointAddress address, EndpointChannel channel, TimeProvider time)
    {
        Address = address;
        _channel = channel;
        Time = time;
        ServerPort = address.SocketPath is null ? address.Uri.Port : null;
        RetryableWrites = new RetryableWriteSupport(this, time);
    }

    public EndpointAddress Address { get; }

    public TimeProvider Time { get; }

    /// <summary>For calls with a single request.</summary>
    public CallInvoker Invoker => _channel.Calls;

    /// <summary>For calls that stream requests.</summary>
    public CallInvoker Streams => _channel.Streams;

    /// <summary>For streams of many lease renewals (<see cref="CoalescingHandler"/>).</summary>
    public CallInvoker Renewals => _channel.Renewals;

    /// <summary>The host name or the Unix socket's path, for telemetry.</summary>
    public string ServerAddress => Address.SocketPath ?? Address.Uri.Host;

    /// <summary>The port for telemetry, boxed once.</summary>
    public object? ServerPort { get; }

    /// <summary>The clock's timestamp until which to avoid this endpoint. In the past if it is healthy.</summary>
    public long AvoidUntil => Volatile.Read(ref _avoidUntil);

    /// <summary>Whether the last calls have failed.</summary>
    public bool HasFailed => Volatile.Read(ref _failures) != 0;

    /// <summary>Whether it could not be reached, and has not responded since.</summary>
    public bool IsDown => HasFailed && _channel.Traffic.IsDown;

    public long ReceivedBytes => _channel.Traffic.Bytes;

    /// <inheritdoc cref="InboundTraffic.TryWithdrawRequests"/>
    public bool TryWithdrawRequests() => _channel.Traffic.TryWithdrawRequests();

    /// <summary>Whether calls or streams are open. Valid while the endpoint is in the pool.</summary>
    public bool HasCalls => Volatile.Read(ref _users) > 1;

    /// <summary>Whether it is out of the pool, and its last call has ended.</summary>
    public bool IsClosed => Volatile.Read(ref _users) == 0;

    /// <summary>Whether <see cref="HangDetector"/> has taken it out of use.</summary>
    public bool IsHung => _hung.IsCancellationRequested;

    /// <summary>Whether <see cref="LatencyMonitor"/> has found other endpoints to be nearer.</summary>
    public bool IsFar
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether its member was the leader at the last retryable write.</summary>
    public bool IsLeader
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// Whether a call to this endpoint was canceled or failed transiently since the last success. That does not prove that the
    /// member is unhealthy, but it must not get every retry.
    /// </summary>
    public bool IsSuspect
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public RetryableWriteSupport RetryableWrites { get; }

    /// <summary>Whether the member is known to lack RangeStream (3.6 and older).</summary>
    public bool LacksRangeStream { get; set; }

    /// <summary>Call this before a call: it keeps the channel open until <see cref="Leave"/>. Returns false if the channel is closed.</summary>
    public bool TryEnter()
    {
        int users = Volatile.Read(ref _users);
        while (users != 0)
        {
            int seen = Interlocked.CompareExchange(ref _users, users + 1, users);
            if (seen == users)
                return true;
            users = seen;
        }

        return false;
    }

    /// <summary>Call this when a call ends, or when the pool drops the endpoint.</summary>
    public void Leave()
    {
        if (Interlocked.Decrement(ref _users) == 0)
            _channel.Close();
    }

    /// <summary>Ends all running calls, for when the client is disposed of.</summary>
    public void Abort() => _channel.Close();

    /// <summary>For a call that can move to another endpoint: a source that is also cancelled when this one hangs.</summary>
    public CancellationTokenSource CancelOnHang(CancellationToken cancellation) =>
        CancellationTokenSource.CreateLinkedTokenSource(cancellation, _hung.Token);

    public void MarkHung()
    {
        Failed(isStalled: true);
        _ = _hung.CancelAsync();
    }

    public void MarkResponsive()
    {
        _hung = new CancellationTokenSource();
        // A member that is still starting sends only its handshake, so receiving bytes does not prove that it serves requests.
        if (IsDown)
            Volatile.Write(ref _avoidUntil, 0);
        else
            Succeeded();
    }

    public void Succeeded()
    {
        if (HasFailed || IsSuspect || _channel.Traffic.IsDown)
        {
            IsSuspect = false;
            _channel.Traffic.IsDown = false;
            Volatile.Write(ref _failures, 0);
            Volatile.Write(ref _avoidUntil, 0);
        }
    }

    /// <summary>Marks the endpoint as failed: for a while, calls prefer the others.</summary>
    /// <param name="isStalled">Whether the member is stalled or silent, which tends to last longer than an election or a reconnect.</param>
    public void Failed(bool isStalled)
    {
        int failures = Math.Min(Interlocked.Increment(ref _failures), 10);
        TimeSpan penalty = FirstPenalty * Math.Pow(2, failures - 1);
        if (isStalled || penalty > LongestPenalty)
            penalty = LongestPenalty;
        Volatile.Write(ref _avoidUntil, Time.TimestampAfter(penalty));
    }

    /// <summary>
    /// Whether a call should use this endpoint now. After a penalty, a single call tests it, as in a half-open circuit breaker:
    /// otherwise every caller would soon wait for a member that is still stalled.
    /// </summary>
    public bool TryAdmit(long now)
    {
        long until = AvoidUntil;
        return until <= now && (!HasFailed || Interlocked.CompareExchange(ref _avoidUntil, Time.TimestampAfter(LongestPenalty), until) == until);
    }

    /// <summary>
    /// Probes the endpoint instead of the call that <see cref="TryAdmit"/> has admitted. After a response, the next call is
    /// admitted.
    /// </summary>
    public async Task ProbeAsync()
    {
        if (await EndpointProbe.RespondsAsync(this).ConfigureAwait(false))
        {
            _channel.Traffic.IsDown = false;
            Volatile.Write(ref _avoidUntil, 0);
        }
        else if (IsDown)
        {
            Failed(isStalled: false);
        }
    }
}
