using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>
/// The time limits of one attempt to take a lock. The caller's timeout ends only the wait for a holder, because a canceled
/// request would say nothing about the lock. Requests get an additional grace period, and exceeding that counts as an outage.
/// </summary>
internal sealed class LockTimeout : IDisposable
{
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _elapsed;
    private readonly CancellationTokenSource _overdue;
    private readonly CancellationTokenSource _ending;
    private readonly CancellationTokenRegistration _graceStart;

    public LockTimeout(TimeSpan timeout, TimeProvider time, CancellationToken cancellation)
    {
        IsZero = timeout == TimeSpan.Zero;
        _elapsed = new CancellationTokenSource(timeout.ForTimer(), time);
        // Requests take real time, even if a test's clock jumps.
        _overdue = new CancellationTokenSource(Timeout.InfiniteTimeSpan, time.ForDeadlines);
        _ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _overdue.Token);
        if (!IsZero)
            _graceStart = Elapsed.UnsafeRegister(static overdue => ((CancellationTokenSource)overdue!).CancelAfter(Grace), _overdue);
    }

    /// <summary>Whether the caller asks only once. Each request then has the timeout of a call, and its failure is thrown.</summary>
    public bool IsZero { get; }

    /// <summary>Fires when the wait for a holder must end.</summary>
    public CancellationToken Elapsed => _elapsed.Token;

    /// <summary>Fires at the end of the grace period.</summary>
    public CancellationToken Overdue => _overdue.Token;

    /// <summary>Cancels requests: at the end of the grace period, or with the caller's token.</summary>
    public CancellationToken Token => _ending.Token;

    /// <summary>The last transient failure that was retried; null if there was none.</summary>
    public EtcdException? LastFailure { get; set; }

    public void Dispose()
    {
        _graceStart.Dispose();
        _ending.Dispose();
        _overdue.Dispose();
        _elapsed.Dispose();
    }
}
