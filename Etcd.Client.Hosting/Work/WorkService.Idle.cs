using Etcd.Protocol.Testing;

namespace Etcd.Client.Hosting;

/// <summary>Decides when the service plans again, and tells a test clock when the service is idle until time passes.</summary>
internal abstract partial class WorkService
{
    private IDisposable? _clockHold;
    private volatile Func<bool> _isBusy = static () => true;

    // The wall-clock period for which the last plan stays valid; null to plan at every tick. A timer would miss changes of the
    // clock.
    private volatile IdlePeriod? _idlePeriod;

    /// <summary>How soon to plan again; <see cref="TimeSpan.MaxValue"/> for the next tick.</summary>
    protected virtual TimeSpan NextPlanIn => TimeSpan.MaxValue;

    /// <summary>Whether the last plan stays valid until <see cref="NextPlanIn"/> has passed, so that ticks need not plan again.</summary>
    protected virtual bool IsIdle => false;

    public sealed override Task StartAsync(CancellationToken cancellationToken)
    {
        _clockHold ??= Time.Control?.HoldWhile(() => ExecuteTask is not { IsCompleted: true } && _isBusy());
        return base.StartAsync(cancellationToken);
    }

    protected sealed override void OnTick(DateTimeOffset now)
    {
        _wasCutOff = false;
        if (_idlePeriod is not { } idlePeriod || now < idlePeriod.Since || now - idlePeriod.Since + TickInterval >= idlePeriod.Length)
            Wake();
    }

    protected sealed override Task IdleAsync(Task wait) => IdleAsync(wait, null);

    /// <summary>
    /// Records how long the plan that began at <paramref name="since"/> stays valid. Call it with the <c>Gate</c> lock held.
    /// </summary>
    /// <returns>How long to wait for a change or a tick.</returns>
    private TimeSpan IdleTimeAfterPlan(DateTimeOffset since)
    {
        TimeSpan next = NextPlanIn;
        if (next != TimeSpan.MaxValue && View.IsCurrent && !View.ExpectsChange && !IsFailing && MayWork && IsIdle)
            _idlePeriod = new(since, next);
        return next > TickInterval ? Timeout.InfiniteTimeSpan : new(Math.Max(next.Ticks, TimeSpan.TicksPerMillisecond));
    }

    /// <param name="wait">The wait.</param>
    /// <param name="changed">The change that ends it early, if it waits for the view.</param>
    private Task IdleAsync(Task wait, Task? changed)
    {
        _isBusy = () =>
        {
            lock (Gate)
                return wait.IsCompleted || (changed is not null && (changed.IsCompleted || View.ExpectsChange));
        };
        return base.IdleAsync(wait);
    }

    private sealed record IdlePeriod(DateTimeOffset Since, TimeSpan Length);
}
